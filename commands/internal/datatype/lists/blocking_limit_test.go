package lists

import (
	"slices"
	"testing"

	"coordd/internal/features"
	"coordd/store"
)

func TestBlockingPopIsBounded(t *testing.T) {
	const length = maxBlockingPop + 1
	for _, c := range []struct{ version, budget, want int }{
		{features.V2, 0, length}, {features.V3, 0, maxBlockingPop}, {features.V3, 1 << 30, length},
	} {
		s := store.New(func(string) uint16 { return 0 })
		s.SetFeatureVersion(c.version)
		tx := s.Begin(1, 1)
		l, _ := tx.MakeList("l")
		for _, v := range slices.Repeat([]string{"1"}, length) {
			l.PushBack(v)
		}
		tx.Cost().Budget = c.budget
		if got := len(blmpop(tx, []string{"BLMPOP", "0", "1", "l", "LEFT", "COUNT", "9999999"}).Elems[1].Elems); got != c.want {
			t.Errorf("%+v: popped %d", c, got)
		}
	}
}
