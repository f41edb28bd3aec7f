package storage

import (
	"cmp"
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

// Backend is an underlying log store: raft-wal or raft-boltdb.
type Backend interface {
	raft.LogStore
	io.Closer
}

// Limits of the in-memory cache of recent entries.
const (
	tailBytes   = 32 << 20
	tailEntries = 8192
	// Entries older than tailAge have normally been replicated and applied. They stay
	// cached only within oldTailBytes.
	tailAge      = 100 * time.Millisecond
	oldTailBytes = 64 << 10
)

// stallLimit is how long a write may take before it is a fatal error. The transport makes a
// stalled leader lose its leadership much earlier.
const stallLimit = 20 * time.Second

// Log is a group's raft.LogStore. It checksums entries and caches recent ones for replication
// and apply. A failed write is fatal: after a failed fsync the disk's contents are unknown,
// and a retry could report lost data as durable.
type Log struct {
	Backend
	BeforeWrite func()                // if not nil, called once for each write; tests simulate slow disks with it
	OnWrite     func(began time.Time) // if not nil, called after entries have become durable

	descriptors *Descriptors // may be nil

	dir      string  // for messages
	files    *trimFS // nil unless the backend preallocates
	queue    writeQueue
	stubs    stubs
	mark     *watermark
	location location // of its database, which stays open
	fatal    func(error)

	retention   *retention // may be nil
	maxRetained uint64     // entries

	writing     atomic.Int64  // start of the current write plus its WriteTime, in Unix ns; 0 when idle
	placeholder atomic.Uint64 // see SetPlaceholder
	cacheLimit  atomic.Int64  // see LimitCache

	mu    sync.RWMutex // guards all below
	first uint64       // index of tail[0]
	tail  []raft.Log
	bytes int
	aging *time.Timer // nil unless a removal of old entries is scheduled
}

func newLog(store Backend, dir string, mark *watermark, fatal func(error)) *Log {
	l := &Log{Backend: store, dir: dir, mark: mark, fatal: fatal}
	if w, ok := store.(*walLog); ok {
		l.files = w.files
	}
	return l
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

// Stalled reports whether the current write is more than limit overdue.
func (l *Log) Stalled(limit time.Duration) bool {
	since := l.writing.Load()
	return since != 0 && time.Since(time.Unix(0, since)) > limit
}

// IsMonotonic implements raft.MonotonicLogStore, so that raft deletes the whole log when it
// installs a snapshot. raft-wal allows no gaps, and bolt would keep conflicting entries that
// could be replicated later.
func (l *Log) IsMonotonic() bool { return true }

func (l *Log) watchWrite() *watchdog { return watchWrite(l.dir, l.descriptors, l.fatal) }

func watchWrite(dir string, descriptors *Descriptors, fatal func(error)) *watchdog {
	return startWatchdog(realTimer, descriptors, func() {
		fatal(fmt.Errorf("writing the log in %s has hung for %v: the disk is not responding", dir, stallLimit))
	})
}

// GetLog implements raft.LogStore.
func (l *Log) GetLog(index uint64, log *raft.Log) error {
	if index == l.placeholder.Load() && index > 0 {
		*log = raft.Log{Index: index} // term 0 conflicts, so raft discards its cached last entry
		return nil
	}
	if l.queue.get(index, log) {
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
	if errors.As(err, new(*DamageError)) {
		l.fatal(err) // it must not be replicated or applied
	}
	return err
}

// ReadFromDisk reads and verifies an entry. It bypasses the cache and never calls
// Config.Fatal.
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

// DeleteRange implements raft.LogStore. Compaction may fail on a full disk, and raft retries
// it. Any other failure is fatal, because it leaves the log's contents unknown.
func (l *Log) DeleteRange(from, to uint64) error {
	if err := l.Flush(nil); err != nil {
		return err
	}
	l.mu.Lock()
	l.tail, l.bytes = nil, 0
	l.mu.Unlock()
	last, err := l.LastIndex()
	if err == nil && last == 0 {
		return nil // an installed snapshot has already emptied the log
	}
	defer l.watchWrite().stop()
	newest := to >= last
	if err == nil && newest {
		err = l.mark.lower(from - 1)
	} else if err == nil && l.retention != nil {
		to = l.retention.limit(to, last, l.maxRetained)
	}
	if err == nil && to >= from {
		l.stubs.deleteRange(from, to)
		err = l.Backend.DeleteRange(from, to)
	}
	if err != nil && (newest || !errors.Is(err, unix.ENOSPC)) {
		l.fatal(fmt.Errorf("the log in %s could not be truncated: %w", l.dir, ExplainDiskFull(l.dir, err)))
	}
	return err
}

// Close implements io.Closer.
func (l *Log) Close() error {
	_ = l.Flush(nil) // Config.Fatal has been told of an error
	l.mu.Lock()
	if l.aging != nil {
		l.aging.Stop()
	}
	l.mu.Unlock()
	return errors.Join(l.Backend.Close(), l.mark.close())
}

// LimitCache lowers the size of the cache of recent entries. 0 restores the default.
func (l *Log) LimitCache(bytes int64) { l.cacheLimit.Store(min(bytes, tailBytes/2)) }

func (l *Log) cache(logs []*raft.Log) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.tail) == 0 || logs[0].Index != l.first+uint64(len(l.tail)) {
		l.tail, l.bytes, l.first = l.tail[:0], 0, logs[0].Index
	}
	for _, log := range logs {
		l.tail = append(l.tail, *log)
		l.bytes += len(log.Data)
		l.stubs.add(log)
	}
	// A follower learns with these entries that the one before is committed, and applies it.
	l.trimCache(cmp.Or(int(l.cacheLimit.Load()), tailBytes/2), logs[0].Index-1)
	l.scheduleAging()
}

// scheduleAging drops the entries that are cached now after tailAge. The caller holds l.mu.
func (l *Log) scheduleAging() {
	if l.aging != nil || l.bytes <= oldTailBytes {
		return
	}
	end := l.first + uint64(len(l.tail))
	l.aging = time.AfterFunc(tailAge, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.aging = nil
		l.trimCache(oldTailBytes, end)
		l.scheduleAging()
	})
}

// trimCache drops entries before index end until limit bytes remain. The caller holds l.mu.
func (l *Log) trimCache(limit int, end uint64) {
	drop := 0
	for l.bytes > limit && drop < len(l.tail) && l.tail[drop].Index < end || len(l.tail)-drop > tailEntries {
		l.bytes -= len(l.tail[drop].Data)
		drop++
	}
	clear(l.tail[:drop])
	l.tail = l.tail[drop:]
	l.first += uint64(drop)
}
