package session

import (
	"testing"
	"testing/synctest"
	"time"

	"coordd/frontend/shard"
)

func TestLateReportsFollowMovesUntilTheTimeoutOrTheStop(t *testing.T) {
	const timeout = 5 * time.Second
	for _, stopAfter := range []time.Duration{timeout / 2, 2 * timeout} {
		synctest.Test(t, func(t *testing.T) {
			stopped := make(chan struct{})
			defer time.AfterFunc(stopAfter, func() { close(stopped) }).Stop()
			reports := lateReports{backend: &backend{node: &Node{RequestTimeout: timeout, Stopped: stopped}}}
			began := time.Now()
			reports.followMoves(&shard.Map{})
			if took, want := time.Since(began), min(stopAfter, timeout); took != want {
				t.Errorf("with a stop after %v it took %v, want %v", stopAfter, took, want)
			}
		})
	}
}
