package raftfsm

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/cespare/xxhash/v2"
	boltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"
)

func stablePath(dir string) string { return filepath.Join(dir, "stable", "stable.db") }

// openStable opens the store of terms and votes, shared by all groups of a
// node. Every write is synced: a vote that is forgotten can elect two leaders.
// With old the file must be there.
func openStable(dir string, old bool) (store *boltdb.BoltStore, err error) {
	path := stablePath(dir)
	if old && !exists(path) {
		return nil, damaged(path, "it is missing, and with it the terms and votes of this node")
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return nil, err
	}
	return store, carefully(path, func() error {
		store, err = openBolt(path, bbolt.Options{})
		return err
	})
}

// openBolt opens a bbolt file of raft-boltdb's, after a look at its head, or makes one.
func openBolt(path string, o bbolt.Options) (*boltdb.BoltStore, error) {
	if !exists(path) {
		if err := createBolt(path); err != nil {
			return nil, fmt.Errorf("%s cannot be made: %w", path, withSpace(path, err))
		}
	}
	if err := checkBolt(path); err != nil {
		return nil, err
	}
	o.Timeout = 1 * time.Second
	store, err := boltdb.New(boltdb.Options{Path: path, BoltOptions: &o})
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, withSpace(path, err))
	}
	return store, nil
}

// createBolt makes an empty bbolt file, which gets its name when it is on the disk. What a
// crash leaves of one that was begun, or an fsync that fails, would be taken for damage.
func createBolt(path string) error {
	begun := path + ".tmp"
	if err := os.RemoveAll(begun); err != nil {
		return err
	}
	db, err := bbolt.Open(begun, 0o600, nil)
	if err != nil {
		return err
	}
	if err := db.Close(); err != nil {
		return err
	}
	return nameSynced(path)
}

// The names under which raft keeps a group's term and vote.
var (
	keyTerm     = []byte("CurrentTerm")
	keyVoteTerm = []byte("LastVoteTerm")
	keyVoteFor  = []byte("LastVoteCand")
)

// groupStable is one group's part of the stable store. Each value carries a
// checksum, since bbolt has none for what it keeps.
type groupStable struct {
	store *boltdb.BoltStore
	group uint32
	path  string
	fatal func(error)
}

func (n *Node) groupStable(id uint32) groupStable {
	return groupStable{n.stable, id, stablePath(n.folder.dir), n.fatal}
}

func (s groupStable) key(k []byte) []byte { return append([]byte(groupPrefix(s.group)), k...) }

// Set implements raft.StableStore. A write that fails ends the process: a second
// try could report as safe what the first has lost.
func (s groupStable) Set(k, v []byte) error {
	key := s.key(k)
	sealed := binary.BigEndian.AppendUint64(append([]byte(nil), v...), stableSum(key, v))
	defer watchStall(realTimer, func() {
		s.fatal(fmt.Errorf("writing a term or vote to %s has hung for %v: the disk does not answer", s.path, stallLimit))
	}).stop()
	if err := s.store.Set(key, sealed); err != nil {
		s.fatal(fmt.Errorf("term or vote could not be written to %s: %w", s.path, withSpace(s.path, err)))
		return err
	}
	return nil
}

func stableSum(key, v []byte) uint64 {
	d := xxhash.New()
	_, _ = d.Write(key)
	_, _ = d.Write([]byte{0})
	_, _ = d.Write(v)
	return d.Sum64()
}

// SetUint64 implements raft.StableStore.
func (s groupStable) SetUint64(k []byte, v uint64) error {
	return s.Set(k, binary.BigEndian.AppendUint64(nil, v))
}

// Get implements raft.StableStore: an absent key is no bytes, as raft expects.
func (s groupStable) Get(k []byte) ([]byte, error) {
	key := s.key(k)
	b, err := s.store.Get(key)
	if errors.Is(err, boltdb.ErrKeyNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	at := len(b) - 8
	if at < 0 || binary.BigEndian.Uint64(b[at:]) != stableSum(key, b[:at]) {
		return nil, damaged(s.path, "%s of group %d does not match its checksum", k, s.group)
	}
	return b[:at:at], nil
}

// GetUint64 implements raft.StableStore: an absent key is 0.
func (s groupStable) GetUint64(k []byte) (uint64, error) {
	v, err := s.Get(k)
	switch {
	case err != nil || v == nil:
		return 0, err
	case len(v) != 8:
		return 0, damaged(s.path, "%s of group %d is no number", k, s.group)
	}
	return binary.BigEndian.Uint64(v), nil
}

// verify holds term and vote against the last entry that is known to have been
// on disk, of which lastTerm is 0 if there never was one.
func (s groupStable) verify(lastTerm uint64) (term uint64, err error) {
	err = carefully(s.path, func() (err error) {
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
		case term < lastTerm:
			return damaged(s.path, "group %d has entries of term %d, but its term is %d: terms and votes were lost", s.group, lastTerm, term)
		case voted > term:
			return damaged(s.path, "group %d voted in term %d, but its term is %d: a term was lost", s.group, voted, term)
		}
		return nil
	})
	return term, err
}
