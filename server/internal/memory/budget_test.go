package memory

import (
	"math"
	"testing"
)

func TestBudgetFollowsTheLimits(t *testing.T) {
	const none = math.MaxInt64
	for _, c := range []struct{ container, setting, maxMemory, want int64 }{
		{none, 0, 0, MaxBudget},
		{none, 0, 256 * mb, 64 * mb},
		{none, 0, 2 * mb, 16 * mb},
		{none, 0, 64 << 30, MaxBudget},
		{512 * mb, 0, 0, 32 * mb},
		{512 * mb, 0, 256 * mb, 32 * mb},
		{512 * mb, 100 * mb, 64 * mb, 100 * mb},
		{none, 1, 0, mb},
	} {
		b := NewBudget(c.container)
		if b.Configure(c.setting, c.maxMemory); int64(b.Bytes()) != c.want {
			t.Errorf("%+v: got %d", c, b.Bytes())
		}
	}
}

func TestBudgetIsThatOfTheSmallestMember(t *testing.T) {
	b := NewBudget(math.MaxInt64)
	b.Configure(300<<20, 0)
	b.SetPeers(100 << 20)
	if b.Bytes() != 100<<20 || b.Own() != 300<<20 {
		t.Errorf("cluster %d, own %d; want 100 and 300 MiB", b.Bytes(), b.Own())
	}
	if b.SetPeers(MaxBudget); b.Bytes() != 300<<20 {
		t.Errorf("after the removal: %d, want 300 MiB", b.Bytes())
	}
}
