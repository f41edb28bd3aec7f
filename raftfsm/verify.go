package raftfsm

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/metadb"
)

// storageConfig is how a group's files are opened.
type storageConfig struct {
	kind    string // of the log
	old     bool   // the files must be there
	inspect bool   // the log is only read, and crash recovery must not change it
	logger  hclog.Logger
	fatal   func(error)
}

// openStorage opens a group's log and snapshots.
func openStorage(dir string, c storageConfig) (*guardedLog, *snapshotStore, error) {
	logDir := filepath.Join(dir, "log")
	if err := sameKind(logDir, c.kind); err != nil {
		return nil, nil, err
	}
	if head := logDatabase(logDir, c.kind); c.old && !exists(head) {
		return nil, nil, damaged(head, "it is missing, and with it the log")
	}
	if err := os.MkdirAll(logDir, 0o700); err != nil {
		return nil, nil, err
	}
	mark, err := openWatermark(dir, c.old)
	if err != nil {
		return nil, nil, err
	}
	var store closingLog
	err = carefully(logDir, func() error {
		if c.inspect && c.kind == "wal" {
			store, err = inspectWAL(logDir, c.logger)
		} else {
			store, err = openLog(logDir, c.kind, c.logger)
		}
		return err
	})
	if err != nil {
		return nil, nil, err
	}
	logs := newGuardedLog(store, logDir, mark, c.fatal)
	snaps, err := openSnapshots(dir, mark, c.logger)
	if err != nil {
		return nil, nil, errors.Join(err, logs.Close())
	}
	if !c.old {
		err = errors.Join(syncPath(logDir), syncPath(dir), syncPath(filepath.Dir(dir))) // the names of new files
	}
	return logs, snaps, err
}

// logDatabase is the path of the bbolt file that every log of a kind has.
func logDatabase(logDir, kind string) string {
	return filepath.Join(logDir, map[string]string{"wal": metadb.FileName, "bolt": boltLogName}[kind])
}

// stored is what verifyStorage has found.
type stored struct {
	first, last uint64 // the log's indexes; 0 if it is empty
	snapshot    uint64 // index of the newest snapshot; 0 if there is none
	term        uint64
	overruled   bool // the snapshot ends with another entry than the log has there
	broken      []brokenSnapshot
	members     []raft.Server // as the newest configuration has them
}

// verifyStorage holds a group's files against one another and reads all
// entries, before raft relies on them. It changes nothing.
func verifyStorage(logs *guardedLog, snaps *snapshotStore, stable groupStable) (s stored, err error) {
	err = carefully(logs.dir, func() error {
		if s.first, err = logs.FirstIndex(); err == nil {
			s.last, err = logs.LastIndex()
		}
		return err
	})
	if err != nil {
		return s, err
	}
	newest, broken, err := snaps.verify(s.first)
	if err != nil {
		return s, err
	}
	s.snapshot, s.members, s.broken = newest.Index, newest.Configuration.Servers, broken
	if had, reaches := logs.mark.index, max(s.last, s.snapshot); had > reaches {
		return s, damaged(logs.dir, "it ends with entry %d, and entry %d had been written: its end was lost", reaches, had)
	}
	lastTerm, err := s.readEntries(logs, newest.Term)
	if err != nil {
		return s, err
	}
	s.term, err = stable.verify(max(lastTerm, newest.Term))
	return s, err
}

// mend puts right what a crash has left, and sets broken snapshots aside that
// the log makes up for.
func (s *stored) mend(logs *guardedLog, snaps *snapshotStore) error {
	if s.last > 0 && s.last < s.snapshot || s.overruled {
		// Raft was kept from removing the log when it was given the snapshot. Raft-wal
		// would not take the entry after that, and what was overruled must not be sent
		// to others.
		if err := logs.DeleteRange(s.first, s.last); err != nil {
			return err
		}
		s.first, s.last = 0, 0
	}
	return errors.Join(snaps.tidy(s.snapshot, s.broken), logs.mark.raise(s.last), logs.mark.snapshot(s.snapshot))
}

// unbegin undoes the first half of founding a group: raft stores a term before
// the first entry, and after a crash between the two it would neither found the
// group nor ever elect. Nobody has heard of that term.
func (s *stored) unbegin(stable groupStable) error {
	voted, err := stable.GetUint64(keyVoteTerm)
	if err != nil || voted != 0 || s.last != 0 || s.snapshot != 0 || s.term != 1 {
		return err
	}
	return stable.SetUint64(keyTerm, 0)
}

// readEntries reads the log from one end to the other and returns the last
// entry's term. It may lack entries that the snapshot holds.
func (s *stored) readEntries(logs *guardedLog, snapshotTerm uint64) (term uint64, err error) {
	return term, carefully(logs.dir, func() error {
		for i := s.first; i <= s.last && i > 0; i++ {
			var l raft.Log
			err := logs.read(i, &l)
			if errors.Is(err, raft.ErrLogNotFound) && i <= s.snapshot {
				continue
			}
			if errors.Is(err, raft.ErrLogNotFound) {
				return damaged(logs.dir, "entry %d is missing, between %d and %d", i, s.first, s.last)
			}
			if err != nil {
				return err
			}
			if l.Term < term {
				return damaged(logs.dir, "entry %d is of term %d, and the one before of term %d", i, l.Term, term)
			}
			term = l.Term
			s.overruled = s.overruled || i == s.snapshot && term != snapshotTerm
			if err := judgeEntry(logs.dir, &l); err != nil {
				return err
			}
			if l.Type == raft.LogConfiguration && i > s.snapshot {
				s.members = raft.DecodeConfiguration(l.Data).Servers
			}
		}
		return nil
	})
}

// judgeEntry says whether this program can apply an entry whose checksum is right.
func judgeEntry(dir string, l *raft.Log) error {
	if l.Type != raft.LogCommand {
		return nil
	}
	_, err := parseEntry(l.Data)
	if err != nil && len(l.Data) > 0 && l.Data[0] > entryVersion {
		return &VersionError{dir, fmt.Sprintf("entry %d is of version %d, this program knows %d", l.Index, l.Data[0], entryVersion)}
	}
	if err != nil {
		return damaged(dir, "entry %d: %v", l.Index, err)
	}
	return nil
}
