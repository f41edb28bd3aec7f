package storage

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"
)

// gatedLog takes the outcome of each write from a channel.
type gatedLog struct {
	Backend
	outcome chan error
	writes  []int // entries in each
}

func (g *gatedLog) StoreLogs(logs []*raft.Log) error {
	g.writes = append(g.writes, len(logs))
	if err := <-g.outcome; err != nil {
		return err
	}
	return g.Backend.StoreLogs(logs)
}

func TestAsyncAppendsAreReadableBeforeTheyAreDurable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := &gatedLog{Backend: newMemLog(), outcome: make(chan error)}
		l := newLog(disk, t.TempDir(), testMark(t), func(err error) { t.Error(err) })
		durable := make(chan uint64, 3)
		for index := uint64(1); index <= 3; index++ {
			l.StoreLogsAsync(logsFrom(index, 1, 1))
			go func() {
				if l.WaitDurable(index, nil) == nil {
					durable <- index
				}
			}()
			synctest.Wait()
		}
		var got raft.Log
		last, err := l.LastIndex()
		if err = errors.Join(err, l.GetLog(2, &got)); err != nil || last != 3 || got.Index != 2 {
			t.Errorf("last index %d, entry %d, %v", last, got.Index, err)
		}
		for _, want := range []int{0, 1} {
			if len(durable) != want || l.Watermark() != uint64(want) {
				t.Errorf("%d entries count as durable and the watermark is %d, want %d", len(durable), l.Watermark(), want)
			}
			disk.outcome <- nil
			synctest.Wait()
		}
		if len(durable) != 3 || !slices.Equal(disk.writes, []int{1, 2}) {
			t.Errorf("%d entries are durable after writes of %v", len(durable), disk.writes)
		}
	})
}

func TestAFailedAsyncAppendNeverBecomesDurable(t *testing.T) {
	disk := &gatedLog{Backend: newMemLog(), outcome: make(chan error, 2)}
	broken := errors.New("input/output error")
	disk.outcome <- broken
	disk.outcome <- nil
	var reason error
	l := newLog(disk, t.TempDir(), testMark(t), func(err error) { reason = err })
	l.StoreLogsAsync(logsFrom(1, 1, 1))
	if err := l.WaitDurable(1, nil); err != broken || !errors.Is(reason, broken) {
		t.Errorf("WaitDurable: %v; fatal: %v", err, reason)
	}
	if err := l.StoreLogs(logsFrom(2, 1, 1)); err != broken {
		t.Errorf("the next write: %v", err)
	}
}

func TestTruncationWaitsForAsyncAppends(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := &gatedLog{Backend: newMemLog(), outcome: make(chan error)}
		l := newLog(disk, t.TempDir(), testMark(t), func(err error) { t.Error(err) })
		l.StoreLogsAsync(logsFrom(1, 3, 1))
		deleted := make(chan error)
		go func() { deleted <- l.DeleteRange(2, 3) }()
		synctest.Wait()
		disk.outcome <- nil
		err := errors.Join(<-deleted, l.Flush(nil))
		if last, _ := l.LastIndex(); err != nil || last != 1 {
			t.Errorf("the log ends at %d, %v", last, err)
		}
	})
}
