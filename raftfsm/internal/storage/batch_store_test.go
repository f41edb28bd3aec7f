package storage

import (
	"sync"
	"testing"

	"coordd/internal/testing/testwait"
)

type countingStore struct {
	valueStore
	commits int
}

func (s *countingStore) Set(values map[string][]byte) error {
	s.commits++
	return s.valueStore.Set(values)
}

func TestWaitingVotesShareOneCommit(t *testing.T) {
	const writers = 64
	for _, upgraded := range []bool{false, true} {
		db := openTestStable(t, t.TempDir())
		if upgraded {
			db.Upgrade(nil, func(err error) { t.Error(err) })
		}
		s, counted := db.store.(*batchStore), &countingStore{valueStore: db.file}
		s.valueStore = counted
		s.committing.Lock() // as during a slow commit
		var writes sync.WaitGroup
		for group := range uint32(writers) {
			writes.Go(func() { castVote(t, db, group, 7) })
		}
		testwait.Until(t, "all votes are queued", func() bool {
			s.mu.Lock()
			defer s.mu.Unlock()
			return s.next != nil && len(s.next.values) == 3*writers
		})
		s.committing.Unlock()
		writes.Wait()
		if counted.commits != 1 {
			t.Errorf("upgraded=%v: %d commits, want 1", upgraded, counted.commits)
		}
		requireVotes(t, db, writers, 7)
		closeStable(t, db)
		if s.Set(map[string][]byte{"k": {1}}) == nil {
			t.Errorf("upgraded=%v: a write after Close succeeded", upgraded)
		}
	}
}
