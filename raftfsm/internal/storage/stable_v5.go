package storage

import (
	"bytes"
	"errors"
	"fmt"
	"sync"
	"time"

	"go.etcd.io/bbolt"
)

// Releases up to 0.5.0 have a key for each value in the stable store. A node keeps that format until
// the feature version rules out a rollback. A new file has it too, since an older cluster may refuse the node, and an
// old binary then gets its directory.

// confBucket is where raft-boltdb keeps the values of a stable store.
var confBucket = []byte("conf")

// stableFile is a valueStore on a file of either format.
type stableFile struct {
	location location // of a keyedStore

	mu    sync.RWMutex // guards store
	store valueStore   // a keyedStore or a *recordStore
}

func openStableFile(path string) (*stableFile, error) {
	records, err := openRecordStore(path) // also verifies the file, and creates the buckets
	if err != nil {
		return nil, err
	}
	if records.exists() {
		return &stableFile{store: records}, nil
	}
	if err := records.Close(); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	found, err := locate(path)
	if err != nil {
		return nil, err
	}
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{Timeout: time.Second})
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return &stableFile{location: found, store: keyedStore{db}}, nil
}

func (f *stableFile) Get(key []byte) ([]byte, error) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.store.Get(key)
}

func (f *stableFile) Set(values map[string][]byte) error {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.store.Set(values)
}

func (f *stableFile) Close() error {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.store.Close()
}

// Upgrade converts the store to the format of feature version 6, unless it has that. It is atomic, and
// groups may be running. fatal is called when it fails or hangs; the store is then unusable.
func (db *StableDB) Upgrade(descriptors *Descriptors, fatal func(error)) {
	f := db.file
	if f == nil || f.location.check() != nil { // a node that has lost its directory cannot reopen the file
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	old, ok := f.store.(keyedStore)
	if !ok {
		return
	}
	defer watchVoteWrite(db.path, descriptors, fatal).stop()
	err := errors.Join(old.db.Update(mergeKeys), old.Close())
	if err == nil {
		err = descriptors.Retry(func() error { return f.reopen(db.path) })
	}
	if err != nil {
		fatal(voteFailure(db.path, err))
	}
}

func (f *stableFile) reopen(path string) error {
	records, err := openRecordStore(path)
	if err == nil {
		f.store = records
	}
	return err
}

// mergeKeys replaces the keys of a keyedStore with the record of a recordStore. If they stayed, an old
// release could read outdated votes.
func mergeKeys(tx *bbolt.Tx) error {
	bucket, values := tx.Bucket(confBucket), map[string][]byte{}
	cursor := bucket.Cursor()
	for key, value := cursor.First(); key != nil; key, value = cursor.Next() {
		values[string(key)] = value
	}
	for key := range values {
		if err := bucket.Delete([]byte(key)); err != nil {
			return err
		}
	}
	return bucket.Put(recordKey, encodeStableRecord(values))
}

// keyedStore is a valueStore with a key for each value. It bypasses raft-boltdb to commit several at once.
type keyedStore struct{ db *bbolt.DB }

func (s keyedStore) Get(key []byte) (value []byte, err error) {
	err = s.db.View(func(tx *bbolt.Tx) error {
		value = bytes.Clone(tx.Bucket(confBucket).Get(key))
		return nil
	})
	return value, err
}

func (s keyedStore) Set(values map[string][]byte) error {
	return s.db.Update(func(tx *bbolt.Tx) error {
		for key, value := range values {
			if err := tx.Bucket(confBucket).Put([]byte(key), value); err != nil {
				return err
			}
		}
		return nil
	})
}

func (s keyedStore) Close() error { return s.db.Close() }
