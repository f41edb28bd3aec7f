package storage

import (
	"errors"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// writeQueue holds the entries that were appended to a Log and are not durable yet. One
// goroutine at a time writes them, all that have accumulated with one sync.
type writeQueue struct {
	mu       sync.Mutex // guards all below
	entries  []*raft.Log
	draining bool
	progress chan struct{} // closed when a write ends; nil while nobody waits
	err      error         // of a failed write; no other follows
}

// StoreLog implements raft.LogStore.
func (l *Log) StoreLog(log *raft.Log) error { return l.StoreLogs([]*raft.Log{log}) }

// StoreLogs implements raft.LogStore. It returns once the entries are durable.
func (l *Log) StoreLogs(logs []*raft.Log) error {
	if logs[0].Index == l.placeholder.Load() {
		return nil
	}
	if l.queue.push(logs) {
		l.drain()
	}
	return l.Flush(nil)
}

// StoreLogsAsync appends entries and writes them in the background. They can be read at once,
// but must not count as stored on this node before WaitDurable returns.
func (l *Log) StoreLogsAsync(logs []*raft.Log) {
	if l.queue.push(logs) {
		go l.drain()
	}
}

var errWaitCanceled = errors.New("the log is closing")

// WaitDurable returns nil once the log's entries up to index are durable.
func (l *Log) WaitDurable(index uint64, cancel <-chan struct{}) error {
	for {
		progress, err := l.queue.pending(index)
		if progress == nil {
			return err
		}
		select {
		case <-progress:
		case <-cancel:
			return errWaitCanceled
		}
	}
}

// Flush is WaitDurable for all entries appended so far.
func (l *Log) Flush(cancel <-chan struct{}) error { return l.WaitDurable(l.queue.last(), cancel) }

// LastIndex implements raft.LogStore.
func (l *Log) LastIndex() (uint64, error) {
	if last := l.queue.last(); last > 0 {
		return last, nil
	}
	return l.Backend.LastIndex()
}

func (l *Log) drain() {
	for logs := l.queue.next(0, nil); len(logs) > 0; {
		err := l.write(logs)
		if err == nil {
			l.cache(logs)
		}
		logs = l.queue.next(len(logs), err)
	}
}

// write makes entries durable.
func (l *Log) write(logs []*raft.Log) error {
	began, watch := time.Now(), l.watchWrite()
	l.writing.Store(began.Add(WriteTime(DataSize(logs))).UnixNano())
	if l.BeforeWrite != nil {
		l.BeforeWrite()
	}
	err := l.Backend.StoreLogs(withChecksums(logs))
	if err == nil {
		err = l.mark.raise(logs[len(logs)-1].Index)
	}
	l.writing.Store(0)
	watch.stop()
	if err != nil {
		l.fatal(writeFailure(l.dir, err))
	} else if l.OnWrite != nil {
		l.OnWrite(began)
	}
	return err
}

// push reports whether the caller has to drain the queue.
func (q *writeQueue) push(logs []*raft.Log) (drain bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.entries = append(q.entries, logs...)
	drain = !q.draining && q.err == nil
	q.draining = q.draining || drain
	return drain
}

// next records the outcome of a write of so many entries, and returns those to write next.
// Draining ends if there are none.
func (q *writeQueue) next(written int, err error) []*raft.Log {
	q.mu.Lock()
	defer q.mu.Unlock()
	if written > 0 && q.progress != nil {
		close(q.progress)
		q.progress = nil
	}
	if err != nil {
		q.err, q.draining = err, false
		return nil
	}
	if q.entries = q.entries[written:]; len(q.entries) == 0 {
		q.entries, q.draining = nil, false
	}
	return q.entries
}

// pending returns a channel to wait on if an entry up to index is still to be written.
func (q *writeQueue) pending(index uint64) (<-chan struct{}, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	switch {
	case len(q.entries) == 0 || q.entries[0].Index > index:
		return nil, nil
	case q.err != nil:
		return nil, q.err
	case q.progress == nil:
		q.progress = make(chan struct{})
	}
	return q.progress, nil
}

// last returns the index of the newest queued entry, or 0.
func (q *writeQueue) last() uint64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	return lastIndex(q.entries)
}

func (q *writeQueue) get(index uint64, log *raft.Log) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return findEntry(q.entries, index, log)
}

// findEntry copies the entry at index out of consecutive entries.
func findEntry(entries []*raft.Log, index uint64, log *raft.Log) bool {
	if len(entries) == 0 || index < entries[0].Index || index > lastIndex(entries) {
		return false
	}
	*log = *entries[index-entries[0].Index]
	return true
}

func lastIndex(entries []*raft.Log) uint64 {
	if len(entries) == 0 {
		return 0
	}
	return entries[len(entries)-1].Index
}
