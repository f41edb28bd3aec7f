package metrics

import (
	"testing"
	"testing/synctest"
	"time"

	"coordd/commands"
)

func visitNone[T any](func() bool, func(Named[T])) bool { return true }

func TestSlowCountNeitherBlocksScrapesNorRepeats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		counts := 0
		groups := map[int]CountFunc{1: func(proceed func() bool) (commands.Totals, bool) {
			for range 1000 { // takes 1 s and earns 8 s of rest
				time.Sleep(time.Millisecond)
				proceed()
			}
			counts++
			return commands.Totals{Keys: counts}, true
		}}
		k := NewKeyspace(func() map[int]CountFunc { return groups }, visitNone[commands.QueueSummary], visitNone[commands.PoolSummary])
		go k.Run(t.Context())
		for i, want := range []int{0, 1, 1, 1, 1, 1, 2} {
			began := time.Now()
			if totals := k.latest().totals; totals[1].Keys != want || time.Since(began) > countWait {
				t.Errorf("scrape %d saw count %d after %v, want count %d", i, totals[1].Keys, time.Since(began), want)
			}
			time.Sleep(2 * time.Second)
		}
	})
}
