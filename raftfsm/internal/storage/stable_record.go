package storage

import (
	"errors"
	"maps"
	"slices"

	boltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"

	"coordd/internal/varint"
)

var recordKey = []byte("terms and votes")

// recordStore is a valueStore in raft-boltdb. That commits one key at a time, but a vote must be atomic, and
// groups must share commits. So all values are in one record: keys and values alternate, each after its length.
//
// Calls of Set must not overlap.
type recordStore struct {
	bolt *boltdb.BoltStore
	path string
}

func openRecordStore(path string) (*recordStore, error) {
	bolt, err := openBolt(path, bbolt.Options{})
	if err != nil {
		return nil, err
	}
	return &recordStore{bolt, path}, nil
}

// exists reports whether the file has this format.
func (s *recordStore) exists() bool {
	_, err := s.bolt.Get(recordKey)
	return !errors.Is(err, boltdb.ErrKeyNotFound)
}

func (s *recordStore) Get(key []byte) ([]byte, error) {
	values, err := s.read()
	return values[string(key)], err
}

func (s *recordStore) Set(changed map[string][]byte) error {
	values, err := s.read()
	if err != nil {
		return err
	}
	maps.Copy(values, changed)
	return s.bolt.Set(recordKey, encodeStableRecord(values))
}

func (s *recordStore) Close() error { return s.bolt.Close() }

func (s *recordStore) read() (map[string][]byte, error) {
	record, err := s.bolt.Get(recordKey)
	if err != nil {
		return nil, err
	}
	in, values := varint.Reader{Rest: record}, map[string][]byte{}
	for in.More() {
		key := in.Text()
		values[key] = in.Bytes()
	}
	if in.Err != nil {
		return nil, Damaged(s.path, "its record of terms and votes is malformed")
	}
	return values, nil
}

func encodeStableRecord(values map[string][]byte) (record []byte) {
	for _, key := range slices.Sorted(maps.Keys(values)) {
		record = varint.AppendBytes(record, key)
		record = varint.AppendBytes(record, values[key])
	}
	return record
}
