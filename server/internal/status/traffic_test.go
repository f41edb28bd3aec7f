package status

import (
	"testing"
	"testing/synctest"
	"time"

	"coordd/internal/health"
)

func TestRecentTraffic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var totals health.Traffic
		r := RecentTraffic{Totals: func() health.Traffic { return totals }}
		expectAfter := func(seconds int, commands, across uint64) {
			t.Helper()
			for range seconds {
				r.Sample()
				time.Sleep(time.Second)
			}
			if got, want := r.LastMinute(), (health.Traffic{Commands: commands, AcrossGroups: across}); got != want {
				t.Errorf("got %+v, want %+v", got, want)
			}
		}
		totals = health.Traffic{Commands: 10, AcrossGroups: 4}
		expectAfter(0, 10, 4)
		expectAfter(30, 10, 4)
		totals = health.Traffic{Commands: 30, AcrossGroups: 5}
		expectAfter(29, 30, 5)
		expectAfter(2, 20, 1)
		expectAfter(30, 0, 0)
		totals = health.Traffic{Commands: 31, AcrossGroups: 9} // the EXEC of an old transaction
		expectAfter(0, 1, 1)
	})
}
