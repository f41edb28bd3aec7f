package keyspace

import (
	"fmt"
	"testing"
	"testing/synctest"

	"coordd/commands/machine"
	"coordd/frontend/shard/shardtest"
	"coordd/ring"
)

// The steps of a move are spread over the first reads of the groups in every possible way.
func TestCountsCoverEachSlotOnce(t *testing.T) {
	table := machine.Standalone(1).Table()
	for n := range 2 * 4 * 4 * 4 {
		source, before := n/64, [3]int{n / 16 % 4, n / 4 % 4, n % 4} // the read that each step precedes
		if before[0] > before[1] || before[1] > before[2] {
			continue
		}
		synctest.Test(t, func(t *testing.T) {
			c, key := shardtest.New(table, 2, nil), ""
			for i := range 20 {
				name := fmt.Sprint("k", i)
				group := c.Map().Owner(ring.SlotOf(name))
				if c.Do(group, "SET", name, "v"); group == source {
					key = name
				}
			}
			c.Do(source, "EXPIRE", key, "1000")
			var move *shardtest.Move
			steps := []func(){func() { move = c.Release(shardtest.SlotsOf(key), 1-source) }, func() { move.Activate() }, func() { move.Finish() }}
			reads := 0
			total := sumCounts(t.Context(), func() (parts []groupCounts) {
				for group := range 2 {
					for i, step := range steps {
						if before[i] == reads {
							step()
						}
					}
					reads++
					parts = append(parts, countEngine(c.Engine(group), 0))
				}
				return parts
			})
			if got := total[0]; got.Keys != 20 || got.Expires != 1 {
				t.Errorf("from group %d, steps before reads %v: got %+v", source, before, got)
			}
		})
	}
}
