package backup

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// runNodes runs hourly schedules that share dir for d, and counts their attempts.
func runNodes(t *testing.T, dir string, nodes int, d time.Duration, outcome error) int {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	defer cancel()
	var attempts atomic.Int32
	var running sync.WaitGroup
	for range nodes {
		s := Schedule{
			Dir: dir, Interval: time.Hour, Keep: 2, Cluster: "abc", Log: slog.New(slog.DiscardHandler),
			Write: func(io.Writer) error { return outcome },
			Done:  func(time.Time, error) { attempts.Add(1) },
			Found: func(time.Time) {},
		}
		running.Go(func() { s.Run(ctx) })
	}
	running.Wait()
	return int(attempts.Load())
}

func TestSchedule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // the clock starts at 2000-01-01
		dir := t.TempDir()
		foreign := []string{
			"manual.backup", "19990101T000000.000Z", "coordd-other-19990101T000000.000Z.backup",
			"coordd-abc-19990101T000000.000Z.backup.copy", "coordd-abc-20990101T000000.000Z.backup",
		}
		for _, name := range append(foreign, ".coordd-abc-19990101T000000.000Z.backup.partial-1") {
			path, old := filepath.Join(dir, name), time.Now().Add(-time.Hour)
			if err := errors.Join(os.WriteFile(path, nil, 0o600), os.Chtimes(path, old, old)); err != nil {
				t.Fatal(err)
			}
		}
		for _, step := range []struct {
			name     string
			nodes    int
			lasts    time.Duration
			outcome  error
			attempts int
			hours    []string
		}{
			{"shared directory", 3, 150 * time.Minute, nil, 3, []string{"01", "02"}},
			{"restart", 1, 40 * time.Minute, nil, 1, []string{"02", "03"}},
			{"failures", 1, 53*time.Minute + 30*time.Second, io.ErrShortWrite, 4, []string{"02", "03"}},
		} {
			if got := runNodes(t, dir, step.nodes, step.lasts, step.outcome); got != step.attempts {
				t.Errorf("%s: %d attempts, want %d", step.name, got, step.attempts)
			}
			want := slices.Clone(foreign)
			for _, hour := range step.hours {
				want = append(want, "coordd-abc-20000101T"+hour+"0000.000Z.backup")
			}
			slices.Sort(want)
			got, _ := os.ReadDir(dir)
			if !slices.EqualFunc(got, want, func(e os.DirEntry, name string) bool { return e.Name() == name }) {
				t.Errorf("%s: files %v, want %v", step.name, got, want)
			}
		}
	})
}
