package storage

import (
	"path/filepath"
	"sync"
	"testing"
	"time"

	"go.etcd.io/bbolt"
)

func TestWaitingVotesShareOneCommit(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	const writers = 64
	path := filepath.Join(t.TempDir(), "stable.db")
	s, err := openBatchStore(path)
	check(err)
	slow, err := s.db.Begin(true)
	check(err)
	var writes sync.WaitGroup
	for i := range byte(writers) {
		writes.Go(func() {
			if err := s.Set(map[string][]byte{string([]byte{i}): {i}}); err != nil {
				t.Error(err)
			}
		})
	}
	for queued := false; !queued; time.Sleep(time.Millisecond) {
		s.mu.Lock()
		queued = s.next != nil && len(s.next.values) == writers
		s.mu.Unlock()
	}
	before := slow.ID()
	check(slow.Commit())
	writes.Wait()
	check(s.db.View(func(tx *bbolt.Tx) error {
		if commits := tx.ID() - before; commits != 1 {
			t.Errorf("%d commits, want 1", commits)
		}
		return nil
	}))
	check(s.Close())
	if s.Set(map[string][]byte{"k": {1}}) == nil {
		t.Error("a write after Close succeeded")
	}

	plain, err := openBolt(path, bbolt.Options{})
	check(err)
	defer plain.Close()
	for i := range byte(writers) {
		if got, err := plain.Get([]byte{i}); len(got) != 1 || got[0] != i {
			t.Errorf("raft-boltdb reads %v, %v for key %d", got, err, i)
		}
	}
}
