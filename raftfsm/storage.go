package raftfsm

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"
	"golang.org/x/sys/unix"
)

// MaxEntryBytes is the largest command that Propose takes. raft-wal writes larger
// entries than it reads again, which are 64 MiB; what is left is for small commands
// that are packed into the same entry (entryBytes), and for the envelope.
const MaxEntryBytes = 62 << 20

// closingLog is a log store that can be closed.
type closingLog interface {
	raft.LogStore
	io.Closer
}

// openLog opens a group's log with the store named kind: "wal" or "bolt".
func openLog(dir, kind string, logger hclog.Logger) (closingLog, error) {
	if err := sameKind(dir, kind); err != nil {
		return nil, err
	}
	switch kind {
	case "wal":
		return openWAL(dir, logger)
	case "bolt":
		return openBolt(filepath.Join(dir, boltLogName), bbolt.Options{
			NoFreelistSync: true, FreelistType: bbolt.FreelistMapType,
		})
	}
	return nil, fmt.Errorf("raft-log is %q; it must be wal or bolt", kind)
}

// whyNotOpened tells a disk that refuses from files that make no sense.
func whyNotOpened(dir string, err error) error {
	var broken *DamageError
	var number unix.Errno
	switch {
	case errors.As(err, &broken):
		return err
	case errors.As(err, &number) && number != unix.ENOENT:
		return fmt.Errorf("the log in %s cannot be opened: %w", dir, withSpace(dir, err))
	}
	return damaged(dir, "%v", err)
}

// boltLogName is the file of a log of kind bolt.
const boltLogName = "log.db"

// logKind tells which kind of log a folder holds.
func logKind(dir string) string {
	if exists(filepath.Join(dir, boltLogName)) {
		return "bolt"
	}
	return "wal"
}

// sameKind refuses to open a folder with another store than wrote it: its
// entries would seem to be gone.
func sameKind(dir, kind string) error {
	isBolt := logKind(dir) == "bolt"
	segments, _ := filepath.Glob(filepath.Join(dir, "*.wal"))
	switch {
	case kind == "wal" && isBolt:
		return fmt.Errorf("%s holds a log written with --raft-log bolt: start with that setting", dir)
	case kind == "bolt" && len(segments) > 0:
		return fmt.Errorf("%s holds a log written with --raft-log wal: start with that setting", dir)
	}
	return nil
}

// tailBytes bounds what a guardedLog keeps in memory of the newest entries.
const tailBytes = 32 << 20

// stallLimit is how long one write to the log may take (stall.go). A disk that hangs
// longer is as bad as one that fails. Long before, a leader that waits on it has
// fallen silent (transport.go), and another one leads.
const stallLimit = 20 * time.Second

// guardedLog keeps the newest entries in memory, so that replication and apply
// do not read the disk, gives each a checksum (seal.go), and ends the process
// when the log cannot be written: after a failed fsync nobody knows what is on
// the disk, and trying again could report as safe what is lost.
type guardedLog struct {
	closingLog
	dir   string // for messages
	mark  *watermark
	fatal func(error)

	hold     *hold  // what must not be cut yet; nil: nothing
	holdMost uint64 // entries that it may keep

	writing atomic.Int64  // when the write under way began, or a slow disk would have written what is large (ns since 1970); 0: none is
	ended   atomic.Uint64 // where raft is being told that the log ends (install.go); 0: it is not

	mu    sync.RWMutex // guards all below
	first uint64       // index of tail[0]
	tail  []raft.Log
	bytes int
}

func newGuardedLog(store closingLog, dir string, mark *watermark, fatal func(error)) *guardedLog {
	return &guardedLog{closingLog: store, dir: dir, mark: mark, fatal: fatal}
}

// stalled tells whether a write has been under way for longer than limit.
func (l *guardedLog) stalled(limit time.Duration) bool {
	since := l.writing.Load()
	return since != 0 && time.Since(time.Unix(0, since)) > limit
}

// IsMonotonic implements raft.MonotonicLogStore: with a snapshot of the leader's the whole
// log goes. raft-wal takes no gaps; and of a log that does, entries which the snapshot has
// overruled would stay, and be sent to others one day.
func (l *guardedLog) IsMonotonic() bool { return true }

// StoreLog implements raft.LogStore.
func (l *guardedLog) StoreLog(log *raft.Log) error { return l.StoreLogs([]*raft.Log{log}) }

// StoreLogs implements raft.LogStore.
func (l *guardedLog) StoreLogs(logs []*raft.Log) error {
	if logs[0].Index == l.ended.Load() {
		return nil
	}
	watch := watchStall(realTimer, func() {
		l.fatal(fmt.Errorf("writing the log in %s has hung for %v: the disk does not answer", l.dir, stallLimit))
	})
	l.writing.Store(time.Now().Add(writing(logs)).UnixNano())
	err := l.closingLog.StoreLogs(seal(logs))
	if err == nil {
		err = l.mark.raise(logs[len(logs)-1].Index)
	}
	l.writing.Store(0)
	watch.stop()
	if err != nil {
		l.fatal(fmt.Errorf("the log in %s could not be written: %w", l.dir, withSpace(l.dir, err)))
		return err
	}
	l.remember(logs)
	return nil
}

// GetLog implements raft.LogStore.
func (l *guardedLog) GetLog(index uint64, log *raft.Log) error {
	if index == l.ended.Load() && index > 0 {
		*log = raft.Log{Index: index} // of no term, so that raft forgets what it believes to be there
		return nil
	}
	l.mu.RLock()
	if at := index - l.first; index >= l.first && at < uint64(len(l.tail)) {
		*log = l.tail[at]
		l.mu.RUnlock()
		return nil
	}
	l.mu.RUnlock()
	err := l.read(index, log)
	var broken *DamageError
	if errors.As(err, &broken) {
		l.fatal(err) // rather than hand it to followers or to the state
	}
	return err
}

// read reads an entry from the disk and checks it.
func (l *guardedLog) read(index uint64, log *raft.Log) error {
	err := l.closingLog.GetLog(index, log)
	switch {
	case err == nil && log.Index == index && unseal(log):
		return nil
	case err == nil:
		return damaged(l.dir, "entry %d does not match its checksum", index)
	case strings.Contains(err.Error(), "not found"):
		return raft.ErrLogNotFound
	}
	return damaged(l.dir, "entry %d cannot be read: %v", index, err)
}

// DeleteRange implements raft.LogStore. A full disk may keep old entries from being
// removed, which raft tries again; who cannot remove new ones, in favour of the
// leader's, does not know what his log holds.
func (l *guardedLog) DeleteRange(from, to uint64) error {
	l.mu.Lock()
	l.tail, l.bytes = nil, 0
	l.mu.Unlock()
	last, err := l.LastIndex()
	if err == nil && last == 0 {
		return nil // after a snapshot of the leader's: raft counts with entries that went then
	}
	newest := to >= last
	if err == nil && newest {
		err = l.mark.lower(from - 1)
	} else if err == nil && l.hold != nil {
		to = l.hold.limit(to, last, l.holdMost)
	}
	if err == nil && to >= from {
		err = l.closingLog.DeleteRange(from, to)
	}
	if err != nil && (newest || !errors.Is(err, unix.ENOSPC)) {
		l.fatal(fmt.Errorf("the log in %s could not be cut: %w", l.dir, withSpace(l.dir, err)))
	}
	return err
}

// Close implements io.Closer.
func (l *guardedLog) Close() error { return errors.Join(l.closingLog.Close(), l.mark.close()) }

func (l *guardedLog) remember(logs []*raft.Log) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.tail) == 0 || logs[0].Index != l.first+uint64(len(l.tail)) {
		l.tail, l.bytes, l.first = l.tail[:0], 0, logs[0].Index
	}
	for _, log := range logs {
		l.tail = append(l.tail, *log)
		l.bytes += len(log.Data)
	}
	drop := 0
	for l.bytes > tailBytes/2 && drop < len(l.tail)-1 || len(l.tail)-drop > keptMarks {
		l.bytes -= len(l.tail[drop].Data)
		drop++
	}
	clear(l.tail[:drop])
	l.tail = l.tail[drop:]
	l.first += uint64(drop)
}
