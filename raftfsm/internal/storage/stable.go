package storage

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"

	"github.com/cespare/xxhash/v2"
)

// StablePath returns the stable store's file in a data directory.
func StablePath(dir string) string { return filepath.Join(stableFolder(dir), "stable.db") }

func stableFolder(dir string) string { return filepath.Join(dir, "stable") }

// valueStore is the backend of a StableDB.
type valueStore interface {
	// Get returns nil for a missing key.
	Get(key []byte) ([]byte, error)
	// Set stores values by key, atomically, and returns once they are durable.
	Set(values map[string][]byte) error
	Close() error
}

// StableDB holds the terms and votes of all groups of a node. Every write is synced,
// because a forgotten vote can elect two leaders.
type StableDB struct {
	store valueStore
	file  *stableFile // behind store; nil in memory, and if it is only read
	lock  *os.File    // on its folder; nil without file
	path  string
}

// OpenStable opens the stable store of a data directory, creating it unless mustExist is set.
func OpenStable(dir string, mustExist bool) (*StableDB, error) {
	path := StablePath(dir)
	if mustExist && !Exists(path) {
		return nil, missingStable(path)
	}
	if err := os.MkdirAll(stableFolder(dir), 0o700); err != nil {
		return nil, err
	}
	lock, err := lockStableFolder(dir)
	if err != nil {
		return nil, err
	}
	db := &StableDB{path: path, lock: lock}
	err = CatchPanic(path, func() (err error) {
		db.file, err = openStableFile(path)
		return err
	})
	if err != nil {
		_ = unlock(lock) // nothing was written through it
		return nil, err
	}
	db.store = &batchStore{valueStore: db.file}
	return db, nil
}

func missingStable(path string) error {
	return Damaged(path, "it is missing, so this node's terms and votes are lost")
}

// Close implements io.Closer.
func (db *StableDB) Close() error {
	err := db.store.Close()
	_ = unlock(db.lock) // nothing was written through it
	return err
}

// Raft's keys for a group's term and vote.
var (
	keyTerm     = []byte("CurrentTerm")
	keyVoteTerm = []byte("LastVoteTerm")
	keyVoteFor  = []byte("LastVoteCand")
)

// Stable is one group's raft.StableStore. Each value has a checksum, because bbolt has none.
type Stable struct {
	BeforeWrite func() // if not nil, called once for each commit; tests simulate slow disks with it

	store valueStore
	group uint32
	path  string
	fatal func(error)
}

// Group returns one group's part of the store. fatal is called when a write fails or hangs.
func (db *StableDB) Group(id uint32, fatal func(error)) Stable {
	return Stable{store: db.store, group: id, path: db.path, fatal: fatal}
}

// SetTerm overwrites the current term.
func (s Stable) SetTerm(term uint64) error { return s.SetUint64(keyTerm, term) }

func (s Stable) key(k []byte) []byte { return fmt.Appendf(nil, "group-%d/%s", s.group, k) }

// Set implements raft.StableStore.
func (s Stable) Set(k, v []byte) error { return s.write(map[string][]byte{string(k): v}) }

// writeVote stores the current term and a vote in one commit.
func (s Stable) writeVote(term, voteTerm uint64, candidate []byte) error {
	return s.write(map[string][]byte{
		string(keyTerm):     binary.BigEndian.AppendUint64(nil, term),
		string(keyVoteTerm): binary.BigEndian.AppendUint64(nil, voteTerm),
		string(keyVoteFor):  candidate,
	})
}

// write stores values by raft's keys. A failure is fatal: a retry could report lost data as
// durable.
func (s Stable) write(values map[string][]byte) error {
	records := map[string][]byte{}
	for k, v := range values {
		key := s.key([]byte(k))
		records[string(key)] = binary.BigEndian.AppendUint64(bytes.Clone(v), stableSum(key, v))
	}
	if s.BeforeWrite != nil {
		s.BeforeWrite()
	}
	defer watchVoteWrite(s.path, nil, s.fatal).stop()
	if err := s.store.Set(records); err != nil {
		s.fatal(voteFailure(s.path, err))
		return err
	}
	return nil
}

func watchVoteWrite(path string, descriptors *Descriptors, fatal func(error)) *watchdog {
	return startWatchdog(realTimer, descriptors, func() {
		fatal(fmt.Errorf("writing a term or vote to %s has hung for %v: the disk is not responding", path, stallLimit))
	})
}

func voteFailure(path string, err error) error {
	return fmt.Errorf("term or vote could not be written to %s: %w", path, ExplainDiskFull(path, err))
}

func stableSum(key, v []byte) uint64 {
	d := xxhash.New()
	_, _ = d.Write(key)
	_, _ = d.Write([]byte{0})
	_, _ = d.Write(v)
	return d.Sum64()
}

// SetUint64 implements raft.StableStore.
func (s Stable) SetUint64(k []byte, v uint64) error {
	return s.Set(k, binary.BigEndian.AppendUint64(nil, v))
}

// Get implements raft.StableStore. A missing key yields nil, as raft expects.
func (s Stable) Get(k []byte) ([]byte, error) {
	key := s.key(k)
	b, err := s.store.Get(key)
	if err != nil || b == nil {
		return nil, err
	}
	at := len(b) - 8
	if at < 0 || binary.BigEndian.Uint64(b[at:]) != stableSum(key, b[:at]) {
		return nil, Damaged(s.path, "%s of group %d does not match its checksum", k, s.group)
	}
	return b[:at:at], nil
}

// GetUint64 implements raft.StableStore: an absent key is 0.
func (s Stable) GetUint64(k []byte) (uint64, error) {
	v, err := s.Get(k)
	switch {
	case err != nil || v == nil:
		return 0, err
	case len(v) != 8:
		return 0, Damaged(s.path, "%s of group %d is not a number", k, s.group)
	}
	return binary.BigEndian.Uint64(v), nil
}

// Verify checks the stored term and vote against lastTerm, the term of the last entry (0 if
// there is none), and returns the stored term. That may be lower; see State.Repair.
func (s Stable) Verify(lastTerm uint64) (term uint64, err error) {
	err = CatchPanic(s.path, func() (err error) {
		if term, err = s.GetUint64(keyTerm); err != nil {
			return err
		}
		voted, err := s.GetUint64(keyVoteTerm)
		if err != nil {
			return err
		}
		_, err = s.Get(keyVoteFor)
		switch {
		case err != nil:
			return err
		case term == 0 && lastTerm > 0:
			return Damaged(s.path, "group %d has entries of term %d, but its term is %d: terms and votes were lost", s.group, lastTerm, term)
		case voted > term:
			return Damaged(s.path, "group %d voted in term %d, but its term is %d: a term was lost", s.group, voted, term)
		}
		return nil
	})
	return term, err
}
