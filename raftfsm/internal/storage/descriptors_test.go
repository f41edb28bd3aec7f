package storage

import (
	"context"
	"errors"
	"log/slog"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
)

// exhaustDescriptors makes every open in the process fail, so the test must not be parallel.
func exhaustDescriptors(t *testing.T) (release func()) {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	set := func(l syscall.Rlimit) {
		if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &l); err != nil {
			t.Fatal(err)
		}
	}
	set(syscall.Rlimit{Max: limit.Max})
	return func() { set(limit) }
}

func TestLogWaitsForDescriptors(t *testing.T) {
	appendEntry := func(index uint64, size int) func(*Log) error {
		return func(l *Log) error { return l.StoreLogs(logsFrom(index, 1, size)) }
	}
	type steps []func(*Log) error
	for name, c := range map[string]struct {
		kind           string
		before, during steps
		last           uint64
		shortage       error
	}{
		"watermark":      {"bolt", nil, steps{appendEntry(1, 1)}, 1, syscall.EMFILE},
		"directory sync": {"wal", steps{appendEntry(1, SegmentSize)}, steps{appendEntry(2, 1)}, 2, nil}, // the directory stays open
		"rotation":       {"wal", steps{appendEntry(1, 1)}, steps{appendEntry(2, SegmentSize)}, 2, syscall.EMFILE},
		"truncation":     {"wal", steps{appendEntry(1, 1), appendEntry(2, 1)}, steps{func(l *Log) error { return l.DeleteRange(2, 2) }}, 1, syscall.EMFILE},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := new(Descriptors)
				d.Enable(t.Context(), slog.New(slog.DiscardHandler))
				l, _, err := Open(t.TempDir(), Config{Kind: c.kind, Logger: hclog.NewNullLogger(), Fatal: func(err error) { t.Error(err) }, Descriptors: d})
				if err != nil {
					t.Fatal(err)
				}
				defer l.Close()
				run := func(all steps) {
					for _, step := range all {
						if err := step(l); err != nil {
							t.Error(err)
						}
					}
				}
				run(c.before)
				synctest.Wait() // for a rotation
				release := exhaustDescriptors(t)
				go run(c.during)
				time.Sleep(2 * stallLimit)
				if err := d.Shortage(); !errors.Is(err, c.shortage) {
					t.Errorf("the shortage is reported as %v", err)
				}
				release()
				time.Sleep(time.Second)
				if err := d.Shortage(); err != nil {
					t.Errorf("still waiting: %v", err)
				}
				run(steps{appendEntry(c.last+1, 1)})
			})
		})
	}
}

func TestOnlyARunningNodeWaitsForDescriptors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var d Descriptors
		expect := func(failure error, waits time.Duration) {
			began := time.Now()
			if err := d.Retry(func() error { return failure }); err != failure || time.Since(began) != waits {
				t.Errorf("got %v after %v, want %v after %v", err, time.Since(began), failure, waits)
			}
		}
		expect(syscall.EMFILE, 0)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		d.Enable(ctx, slog.New(slog.DiscardHandler))
		expect(syscall.EIO, 0)
		expect(syscall.ENFILE, time.Minute)
	})
}
