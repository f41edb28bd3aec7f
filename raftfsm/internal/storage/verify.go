package storage

import (
	"errors"

	"github.com/hashicorp/raft"
)

// EntryValidator checks the contents of an entry of the log in dir.
type EntryValidator func(dir string, l *raft.Log) error

// State is what Verify found on disk.
type State struct {
	First, Last uint64 // the log's indexes; 0 if it is empty
	Snapshot    uint64 // index of the newest snapshot; 0 if there is none
	Term        uint64 // from the stable store
	LastTerm    uint64 // of the last entry or the snapshot
	Version     int    // the feature version, by the newest format of the snapshot and the entries; 0 if there is none
	conflicts   bool   // the log has a different term at the snapshot's index
	Broken      []BrokenSnapshot
	Members     []raft.Server // from the latest configuration
}

// Verify reads every entry and cross-checks a group's files. It changes nothing.
func Verify(logs *Log, snaps *SnapshotStore, stable Stable, validate EntryValidator) (s State, err error) {
	err = CatchPanic(logs.dir, func() error {
		if s.First, err = logs.FirstIndex(); err == nil {
			s.Last, err = logs.LastIndex()
		}
		return err
	})
	if err != nil {
		return s, err
	}
	newest, broken, err := snaps.verify(s.First)
	if err != nil {
		return s, err
	}
	s.Snapshot, s.Members, s.Broken = newest.Index, newest.Configuration.Servers, broken
	s.Version = newest.FeatureVersion
	if had, reaches := logs.mark.index, max(s.Last, s.Snapshot); had > reaches {
		return s, Damaged(logs.dir, "it ends with entry %d, but entry %d had been written: its end was lost", reaches, had)
	}
	lastTerm, err := s.readEntries(logs, newest.Term, validate)
	if err != nil {
		return s, err
	}
	s.LastTerm = max(lastTerm, newest.Term)
	s.Term, err = stable.Verify(s.LastTerm)
	return s, err
}

// Repair cleans up after a crash and moves aside corrupt snapshots that the log covers.
func (s *State) Repair(logs *Log, snaps *SnapshotStore, stable Stable) error {
	if s.Term < s.LastTerm {
		// Up to release 0.2.0, a deposed leader could pass on its successor's entries under its own
		// term. The node takes their term, and counts its vote in it as cast.
		if err := stable.writeVote(s.LastTerm, s.LastTerm, []byte(noCandidate)); err != nil {
			return err
		}
	}
	if s.Last > 0 && s.Last < s.Snapshot || s.conflicts {
		// A snapshot install was interrupted before it deleted the log. raft-wal would reject the next
		// entry, and conflicting entries must not be replicated.
		if err := logs.DeleteRange(s.First, s.Last); err != nil {
			return err
		}
		s.First, s.Last = 0, 0
	}
	return errors.Join(snaps.cleanUp(s.Snapshot, s.Broken), logs.mark.raise(s.Last), logs.mark.snapshot(s.Snapshot))
}

// UndoPartialBootstrap resets the term if a crash came between raft's write of term 1 and of
// the first entry. Raft would otherwise neither bootstrap nor elect. No peer has seen that
// term.
func (s *State) UndoPartialBootstrap(stable Stable) error {
	voted, err := stable.GetUint64(keyVoteTerm)
	if err != nil || voted != 0 || s.Last != 0 || s.Snapshot != 0 || s.Term != 1 {
		return err
	}
	return stable.SetUint64(keyTerm, 0)
}

// readEntries verifies every entry and returns the last one's term. Entries that the snapshot
// covers may be missing.
func (s *State) readEntries(logs *Log, snapshotTerm uint64, validate EntryValidator) (term uint64, err error) {
	return term, CatchPanic(logs.dir, func() error {
		for i := s.First; i <= s.Last && i > 0; i++ {
			var l raft.Log
			err := logs.ReadFromDisk(i, &l)
			logs.stubs.add(&l)
			if errors.Is(err, raft.ErrLogNotFound) && i <= s.Snapshot {
				continue
			}
			if errors.Is(err, raft.ErrLogNotFound) {
				return Damaged(logs.dir, "entry %d is missing, between %d and %d", i, s.First, s.Last)
			}
			if err != nil {
				return err
			}
			if l.Term < term {
				return Damaged(logs.dir, "entry %d has term %d, but the previous entry has term %d", i, l.Term, term)
			}
			term = l.Term
			s.conflicts = s.conflicts || i == s.Snapshot && term != snapshotTerm
			if err := validate(logs.dir, &l); err != nil {
				return err
			}
			if l.Type == raft.LogCommand && len(l.Data) > 0 {
				s.Version = max(s.Version, int(l.Data[0]))
			}
			if l.Type == raft.LogConfiguration && i > s.Snapshot {
				s.Members = raft.DecodeConfiguration(l.Data).Servers
			}
		}
		return nil
	})
}
