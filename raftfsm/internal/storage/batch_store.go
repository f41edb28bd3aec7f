package storage

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	boltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"
)

// confBucket is where raft-boltdb keeps the values of a stable store.
var confBucket = []byte("conf")

// batchStore is raft-boltdb's stable store with group commit. If the votes of many groups
// were synced one by one, their elections would time out in the queue and start over.
// bbolt's own Batch would delay a lone write, and retry after a failure.
type batchStore struct {
	db *bbolt.DB

	mu   sync.Mutex  // guards next and its values
	next *writeBatch // nil if no write is waiting
}

type writeBatch struct {
	values map[string][]byte
	commit sync.Once
	err    error
}

func openBatchStore(path string) (*batchStore, error) {
	verified, err := openBolt(path, bbolt.Options{}) // also creates the buckets
	if err != nil {
		return nil, err
	}
	s := &batchStore{}
	if err = verified.Close(); err == nil {
		s.db, err = bbolt.Open(path, 0o600, &bbolt.Options{Timeout: time.Second})
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return s, nil
}

// Close implements io.Closer.
func (s *batchStore) Close() error { return s.db.Close() }

// Get returns a value, or boltdb.ErrKeyNotFound.
func (s *batchStore) Get(key []byte) (value []byte, err error) {
	err = s.db.View(func(tx *bbolt.Tx) error {
		if value = bytes.Clone(tx.Bucket(confBucket).Get(key)); value == nil {
			return boltdb.ErrKeyNotFound
		}
		return nil
	})
	return value, err
}

// Set stores values by key, atomically, and returns once they are durable. Writes that arrive
// during a commit share the next.
func (s *batchStore) Set(values map[string][]byte) error {
	s.mu.Lock()
	if s.next == nil {
		// The error stays if the commit panics.
		s.next = &writeBatch{values: map[string][]byte{}, err: errors.New("the commit was interrupted")}
	}
	b := s.next
	maps.Copy(b.values, values)
	s.mu.Unlock()
	b.commit.Do(func() { b.err = s.db.Update(s.writeNext) })
	return b.err
}

func (s *batchStore) writeNext(tx *bbolt.Tx) error {
	s.mu.Lock()
	b := s.next
	s.next = nil
	s.mu.Unlock()
	for key, value := range b.values {
		if err := tx.Bucket(confBucket).Put([]byte(key), value); err != nil {
			return err
		}
	}
	return nil
}
