package evict

import (
	"strings"
	"testing"

	"coordd/internal/testing/testwait"
)

func TestCopiesCountUnderNoEviction(t *testing.T) {
	r := newRig(t, NoEviction, 1)
	r.each(100, "HSET h %d "+strings.Repeat("v", 10_000))
	r.follower.pacer.allocated = func() int64 { return 0 }
	r.limit(10 << 20)
	check := func(want bool) {
		t.Helper()
		if _, _ = r.follower.round(t.Context()); r.follower.DataFull() != want {
			t.Errorf("DataFull is not %v at %d bytes", want, r.follower.Used())
		}
	}
	check(false)
	r.each(10, "COPY h %d")
	check(true)
	r.each(5, "DEL %d")
	check(false)
}

func TestLargeElementsInALongListCountAtOnce(t *testing.T) {
	r := newRig(t, NoEviction, 1)
	r.do("RPUSH list%s", strings.Repeat(" x", 20_000))
	r.limit(2 << 20)
	for range 40 { // the log's clock stands still
		r.do("RPUSH list %s", strings.Repeat("x", 50_000))
		_, _ = r.follower.round(t.Context())
	}
	if !r.follower.DataFull() {
		t.Errorf("not full at %d bytes", r.follower.LastUsed())
	}
}

func TestABusyGroupDoesNotHideTheGrowthOfOthers(t *testing.T) {
	r := newRig(t, NoEviction, 2)
	r.limit(1 << 20)
	busy := r.follower.groups[1]
	busy.mu.Lock() // as while a measurement waits for a slow command
	defer busy.mu.Unlock()
	r.do("SETRANGE k 2000000 x")
	testwait.Until(t, "a full node", func() bool {
		_, _ = r.follower.round(t.Context())
		return r.follower.DataFull()
	})
}

func TestAnEmptyNodeIsAboveATinyLimit(t *testing.T) {
	r := newRig(t, NoEviction, 1)
	for limit, want := range map[int64]bool{0: false, 1: true, EmptyNode - 1: true, EmptyNode: false} {
		if r.limit(limit); r.follower.DataFull() != want {
			t.Errorf("DataFull is not %v at a limit of %d", want, limit)
		}
	}
}

func TestHeadroom(t *testing.T) {
	var g growth
	for i, step := range []struct {
		mb         int64
		full, want bool
	}{
		{10, false, false},
		{80, true, false}, // producers have overshot the limit of 64
		{88, true, false}, {89, true, true}, {88, true, false},
		{70, true, false}, {79, true, true}, // what was freed above the limit is not used again
		{60, false, false},
		{97, true, true}, // the ceiling
	} {
		if g.update(step.mb<<20, 64<<20, step.full); g.headroomFull.Load() != step.want {
			t.Errorf("step %d: %+v", i, step)
		}
	}
}
