package storage

import (
	"errors"
	"slices"
	"sync"

	"github.com/hashicorp/raft"
)

// journaledLog is a group's Backend behind a Journal: its own log, followed by a buffer of the
// entries that only the journal has on disk. Calls of StoreLogs must not overlap.
type journaledLog struct {
	own     Backend
	journal *Journal
	group   uint32
	dir     string // for messages

	flushing sync.Mutex // held while own is written or closed; guards err
	err      error      // of a failed write; no other follows

	mu       sync.Mutex // guards all below
	buffer   []*raft.Log
	recorded bool // the journal may have records that count
	empty    bool // own has no entries
}

// attach puts the journal in front of a group's log.
func (j *Journal) attach(group uint32, log *Log) error {
	last, err := log.Backend.LastIndex()
	if err != nil {
		return err
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	entries := j.unclaimed[group]
	delete(j.unclaimed, group)
	l := &journaledLog{own: log.Backend, journal: j, group: group, dir: log.dir, recorded: len(entries) > 0, empty: last == 0}
	log.mark.expect(lastIndex(entries)) // so Verify reports a gap between the log and its records
	for _, e := range entries {
		if e.Index == last+1 {
			l.buffer, last = append(l.buffer, e), e.Index
		}
	}
	j.buffered.Add(bufferSize(l.buffer))
	j.groups[group], log.Backend = l, l
	return nil
}

func bufferSize(entries []*raft.Log) int64 {
	return int64(DataSize(entries) + len(entries)*entryOverhead)
}

// StoreLog implements raft.LogStore.
func (l *journaledLog) StoreLog(log *raft.Log) error { return l.StoreLogs([]*raft.Log{log}) }

// StoreLogs implements raft.LogStore. Entries are buffered before they are journaled, so that a
// checkpoint which trims their records also finds them.
func (l *journaledLog) StoreLogs(logs []*raft.Log) error {
	l.mu.Lock()
	shared := !l.empty && l.journal.accepts(DataSize(logs)) // records only ever extend a log
	l.buffer, l.recorded = append(l.buffer, logs...), l.recorded || shared
	l.mu.Unlock()
	l.journal.buffered.Add(bufferSize(logs))
	if shared {
		return l.journal.append(l.group, logs)
	}
	return l.flush()
}

// flush moves the buffer to the group's own log.
func (l *journaledLog) flush() error {
	l.flushing.Lock()
	defer l.flushing.Unlock()
	l.mu.Lock()
	entries := slices.Clip(l.buffer)
	l.mu.Unlock()
	if len(entries) == 0 || l.err != nil {
		return l.err
	}
	fatal := l.journal.cfg.Fatal
	watch := watchWrite(l.dir, l.journal.cfg.Descriptors, fatal)
	l.err = l.own.StoreLogs(entries)
	watch.stop()
	if l.err != nil {
		fatal(writeFailure(l.dir, l.err))
		return l.err
	}
	l.mu.Lock()
	l.buffer, l.empty = slices.Clone(l.buffer[len(entries):]), false
	l.mu.Unlock()
	l.journal.buffered.Add(-bufferSize(entries))
	return nil
}

// detach makes the group's own log independent of the journal's records.
func (l *journaledLog) detach() error {
	if err := l.flush(); err != nil {
		return err
	}
	l.mu.Lock()
	recorded := l.recorded
	l.recorded = false
	l.mu.Unlock()
	if !recorded {
		return nil
	}
	return l.journal.reset(l.group)
}

// GetLog implements raft.LogStore.
func (l *journaledLog) GetLog(index uint64, log *raft.Log) error {
	l.mu.Lock()
	found := findEntry(l.buffer, index, log)
	l.mu.Unlock()
	if found {
		return nil
	}
	return l.own.GetLog(index, log)
}

// FirstIndex implements raft.LogStore.
func (l *journaledLog) FirstIndex() (uint64, error) { return l.own.FirstIndex() }

// LastIndex implements raft.LogStore.
func (l *journaledLog) LastIndex() (uint64, error) {
	l.mu.Lock()
	last := lastIndex(l.buffer)
	l.mu.Unlock()
	if last > 0 {
		return last, nil
	}
	return l.own.LastIndex()
}

// DeleteRange implements raft.LogStore. Only compaction may overlap with StoreLogs.
func (l *journaledLog) DeleteRange(from, to uint64) error {
	last, err := l.LastIndex()
	if err != nil {
		return err
	}
	if to < last {
		if err := l.flush(); err != nil {
			return err
		}
		return l.own.DeleteRange(from, to)
	}
	if err := l.detach(); err != nil {
		return err
	}
	if err := l.own.DeleteRange(from, to); err != nil {
		return err
	}
	last, err = l.own.LastIndex()
	l.mu.Lock()
	l.empty = last == 0
	l.mu.Unlock()
	return err
}

// Close implements io.Closer. A log that is only read, or that failed to start, changes nothing.
func (l *journaledLog) Close() (err error) {
	j := l.journal
	if j.running() {
		err = l.detach()
	}
	j.mu.Lock()
	if err == nil { // otherwise checkpoints must go on failing
		delete(j.groups, l.group)
	}
	j.mu.Unlock()
	l.flushing.Lock()
	defer l.flushing.Unlock()
	return errors.Join(err, l.own.Close())
}
