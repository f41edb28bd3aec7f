package storage

import (
	"errors"
	"maps"
	"sync"
)

// batchStore adds group commit to a valueStore. If the votes of many groups were synced one by one,
// their elections would time out in the queue and start over.
type batchStore struct {
	valueStore

	committing sync.Mutex // held during a commit

	mu   sync.Mutex  // guards next and its values
	next *writeBatch // nil if no write is waiting
}

type writeBatch struct {
	values map[string][]byte
	commit sync.Once
	err    error
}

// Set implements valueStore. Writes that arrive during a commit share the next.
func (s *batchStore) Set(values map[string][]byte) error {
	s.mu.Lock()
	if s.next == nil {
		// The error stays if the commit panics.
		s.next = &writeBatch{values: map[string][]byte{}, err: errors.New("the commit was interrupted")}
	}
	b := s.next
	maps.Copy(b.values, values)
	s.mu.Unlock()
	b.commit.Do(func() { b.err = s.commitNext() })
	return b.err
}

func (s *batchStore) commitNext() error {
	s.committing.Lock()
	defer s.committing.Unlock()
	s.mu.Lock()
	b := s.next
	s.next = nil
	s.mu.Unlock()
	return s.valueStore.Set(b.values)
}
