package rig

import (
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"coordd/integration/internal/stall"
)

const stallTick = 20 * time.Millisecond

// DetectStalls watches the scheduler and the disk until the test ends.
func DetectStalls(t *testing.T) *stall.Detector {
	t.Helper()
	file, err := os.OpenFile(filepath.Join(t.TempDir(), "probe"), os.O_CREATE|os.O_WRONLY|os.O_SYNC, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	detector := &stall.Detector{}
	var running sync.WaitGroup
	running.Go(func() {
		defer file.Close()
		detector.Run(t.Context().Done(), stallTick, func() {
			if _, err := file.Write([]byte{0}); err != nil {
				t.Error(err)
			}
		})
	})
	t.Cleanup(running.Wait)
	return detector
}

// LetRun gives a workload d without host stalls, or until done reports true.
func LetRun(t *testing.T, d time.Duration, done func() bool) {
	t.Helper()
	for clock := DetectStalls(t); clock.Elapsed() < d && !done() && !t.Failed(); {
		time.Sleep(stallTick)
	}
}
