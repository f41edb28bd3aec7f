package seq

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
)

func TestDiffsFollowTheChanges(t *testing.T) {
	var q Seq[string]
	for i := range 50 * ChunkSize {
		Insert(&q, End(&q), fmt.Sprintf("%05d", i))
	}
	old := Clone(&q)
	Insert(&q, Seek(&q, 4001), "04000+")
	Remove(&q, Seek(&q, 300))

	var changes []string
	visited := 0
	DiffSorted(&old, &q, cmp.Less[string], func(old, now *string) {
		visited++
		if old == nil {
			changes = append(changes, "add "+*now)
		} else if now == nil {
			changes = append(changes, "remove "+*old)
		}
	})
	if !slices.Equal(changes, []string{"remove 00300", "add 04000+"}) || visited > 3*ChunkSize {
		t.Errorf("DiffSorted visited %d items and found %q", visited, changes)
	}
}
