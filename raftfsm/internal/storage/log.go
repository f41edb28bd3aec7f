package storage

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/sys/unix"
)

// Backend is a log store that can be closed.
type Backend interface {
	raft.LogStore
	io.Closer
}

// tailBytes bounds what a Log keeps in memory of the newest entries.
const (
	tailBytes   = 32 << 20
	tailEntries = 8192
)

// stallLimit is how long one write to the log may take (stall.go). A disk that hangs
// longer is as bad as one that fails. Long before, a leader that waits on it has
// fallen silent (transport.go), and another one leads.
const stallLimit = 20 * time.Second

// Log keeps the newest entries in memory, so that replication and apply
// do not read the disk, gives each a checksum (seal.go), and ends the process
// when the log cannot be written: after a failed fsync nobody knows what is on
// the disk, and trying again could report as safe what is lost.
type Log struct {
	Backend
	dir   string // for messages
	mark  *watermark
	fatal func(error)

	retention   *retention // what must not be cut yet; nil: nothing
	maxRetained uint64     // entries that it may keep

	writing     atomic.Int64  // when the write under way began, or a slow disk would have written what is large (ns since 1970); 0: none is
	placeholder atomic.Uint64 // where raft is being told that the log ends (install.go); 0: it is not

	mu    sync.RWMutex // guards all below
	first uint64       // index of tail[0]
	tail  []raft.Log
	bytes int
}

func newLog(store Backend, dir string, mark *watermark, fatal func(error)) *Log {
	return &Log{Backend: store, dir: dir, mark: mark, fatal: fatal}
}

// Dir returns the log's directory.
func (l *Log) Dir() string { return l.dir }

// Watermark returns the highest index known to have been on disk.
func (l *Log) Watermark() uint64 {
	l.mark.mu.Lock()
	defer l.mark.mu.Unlock()
	return l.mark.index
}

// SetPlaceholder makes the entry at index read as one of term 0, and discards writes of
// it, until it is called with 0. The transport uses it to reset raft's last index.
func (l *Log) SetPlaceholder(index uint64) { l.placeholder.Store(index) }

// stalled tells whether a write has been under way for longer than limit.
func (l *Log) Stalled(limit time.Duration) bool {
	since := l.writing.Load()
	return since != 0 && time.Since(time.Unix(0, since)) > limit
}

// IsMonotonic implements raft.MonotonicLogStore: with a snapshot of the leader's the whole
// log goes. raft-wal takes no gaps; and of a log that does, entries which the snapshot has
// overruled would stay, and be sent to others one day.
func (l *Log) IsMonotonic() bool { return true }

// StoreLog implements raft.LogStore.
func (l *Log) StoreLog(log *raft.Log) error { return l.StoreLogs([]*raft.Log{log}) }

// StoreLogs implements raft.LogStore.
func (l *Log) StoreLogs(logs []*raft.Log) error {
	if logs[0].Index == l.placeholder.Load() {
		return nil
	}
	watch := startWatchdog(realTimer, func() {
		l.fatal(fmt.Errorf("writing the log in %s has hung for %v: the disk is not responding", l.dir, stallLimit))
	})
	l.writing.Store(time.Now().Add(WriteTime(DataSize(logs))).UnixNano())
	err := l.Backend.StoreLogs(withChecksums(logs))
	if err == nil {
		err = l.mark.raise(logs[len(logs)-1].Index)
	}
	l.writing.Store(0)
	watch.stop()
	if err != nil {
		l.fatal(fmt.Errorf("the log in %s could not be written: %w", l.dir, ExplainDiskFull(l.dir, err)))
		return err
	}
	l.cache(logs)
	return nil
}

// GetLog implements raft.LogStore.
func (l *Log) GetLog(index uint64, log *raft.Log) error {
	if index == l.placeholder.Load() && index > 0 {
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
	err := l.ReadFromDisk(index, log)
	var broken *DamageError
	if errors.As(err, &broken) {
		l.fatal(err) // rather than hand it to followers or to the state
	}
	return err
}

// read reads an entry from the disk and checks it.
func (l *Log) ReadFromDisk(index uint64, log *raft.Log) error {
	err := l.Backend.GetLog(index, log)
	switch {
	case err == nil && log.Index == index && stripChecksum(log):
		return nil
	case err == nil:
		return Damaged(l.dir, "entry %d does not match its checksum", index)
	case strings.Contains(err.Error(), "not found"):
		return raft.ErrLogNotFound
	}
	return Damaged(l.dir, "entry %d cannot be read: %v", index, err)
}

// DeleteRange implements raft.LogStore. A full disk may keep old entries from being
// removed, which raft tries again; who cannot remove new ones, in favour of the
// leader's, does not know what his log holds.
func (l *Log) DeleteRange(from, to uint64) error {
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
	} else if err == nil && l.retention != nil {
		to = l.retention.limit(to, last, l.maxRetained)
	}
	if err == nil && to >= from {
		err = l.Backend.DeleteRange(from, to)
	}
	if err != nil && (newest || !errors.Is(err, unix.ENOSPC)) {
		l.fatal(fmt.Errorf("the log in %s could not be truncated: %w", l.dir, ExplainDiskFull(l.dir, err)))
	}
	return err
}

// Close implements io.Closer.
func (l *Log) Close() error { return errors.Join(l.Backend.Close(), l.mark.close()) }

func (l *Log) cache(logs []*raft.Log) {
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
	for l.bytes > tailBytes/2 && drop < len(l.tail)-1 || len(l.tail)-drop > tailEntries {
		l.bytes -= len(l.tail[drop].Data)
		drop++
	}
	clear(l.tail[:drop])
	l.tail = l.tail[drop:]
	l.first += uint64(drop)
}
