package pick_test

import (
	"testing"

	"coordd/commands/internal/enginetest"
)

// A random pick follows the weights, and leaves out whom it should.
func TestRandomShares(t *testing.T) {
	l := enginetest.NewLog(t)
	l.Do(1, "ZADD", "pool", "1", "a", "2", "b", "3", "c", "0", "d", "50", "e")
	const picks = 60_000
	counts := map[string]int{}
	for range picks {
		counts[l.Do(1, "PICK", "pool", "RANDOM", "EXCLUDE", "1", "e").Str]++
	}
	for m, w := range map[string]int{"a": 1, "b": 2, "c": 3} {
		if n, want := counts[m], picks*w/6; n < want*95/100 || n > want*105/100 {
			t.Errorf("%s was picked %d times, its share is %d", m, n, want)
		}
	}
	if len(counts) != 3 {
		t.Errorf("picked %v", counts)
	}
}
