package logging

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"coordd/internal/wait"
)

const (
	maxQueued = 1024 // records
	// writeWait is how long a caller waits for its record, so that a log that is read stays in step with the node.
	writeWait = 50 * time.Millisecond
	// flushWait is how long a stopping node waits for a log that has fallen behind.
	flushWait = 2 * time.Second
)

// Queue keeps a log that is slow, full or closed from holding up a node. Once a write has taken longer than
// writeWait, callers no longer wait, and records beyond maxQueued are dropped. It is safe for concurrent use.
type Queue struct {
	out slog.Handler

	mu         sync.Mutex // guards all below
	queued     []record   // the first is being written
	isBehind   bool       // a caller has given up waiting, and the queue has not been empty since
	dropped    uint64
	unreported uint64 // dropped since the last notice in the log
}

type record struct {
	write   func() error
	written chan struct{}
}

// NewQueue returns a Queue that writes to out. It has a goroutine only while records are queued.
func NewQueue(out slog.Handler) *Queue { return &Queue{out: out} }

// Handler returns the handler that writes through q.
func (q *Queue) Handler() slog.Handler { return queuedHandler{q.out, q} }

// Dropped counts the records that did not fit the queue, or whose write failed.
func (q *Queue) Dropped() uint64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.dropped
}

// Flush waits until the queued records have been written, for at most flushWait.
func (q *Queue) Flush() {
	q.mu.Lock()
	queued := q.queued
	q.mu.Unlock()
	if len(queued) > 0 {
		wait.ClosedWithin(queued[len(queued)-1].written, flushWait)
	}
}

func (q *Queue) add(write func() error) {
	r := record{write, make(chan struct{})}
	q.mu.Lock()
	if len(q.queued) >= maxQueued {
		q.dropped++
		q.unreported++
		q.mu.Unlock()
		return
	}
	q.queued = append(q.queued, r)
	if len(q.queued) == 1 {
		go q.drain(r)
	}
	isBehind := q.isBehind
	q.mu.Unlock()
	if !isBehind && !wait.ClosedWithin(r.written, writeWait) {
		q.mu.Lock()
		q.isBehind = len(q.queued) > 0
		q.mu.Unlock()
	}
}

// drain returns when the queue is empty.
func (q *Queue) drain(r record) {
	for more := true; more; {
		err := r.write()
		written := r.written
		r, more = q.next(err != nil)
		close(written)
	}
}

// next removes the record that was written, and returns the one after it.
func (q *Queue) next(failed bool) (r record, found bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if failed {
		q.dropped++
	}
	q.queued = q.queued[1:]
	if q.unreported > 0 {
		notice := slog.NewRecord(time.Now(), slog.LevelWarn, "log lines were dropped, because the log was not being read", 0)
		notice.Add("lines", q.unreported)
		q.unreported = 0
		q.queued = append(q.queued, record{func() error { return q.out.Handle(context.Background(), notice) }, make(chan struct{})})
	}
	if len(q.queued) == 0 {
		q.queued, q.isBehind = nil, false
		return record{}, false
	}
	return q.queued[0], true
}

type queuedHandler struct {
	slog.Handler
	queue *Queue
}

func (h queuedHandler) Handle(ctx context.Context, r slog.Record) error {
	r = r.Clone()
	h.queue.add(func() error { return h.Handler.Handle(ctx, r) })
	return nil
}

func (h queuedHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return queuedHandler{h.Handler.WithAttrs(attrs), h.queue}
}

func (h queuedHandler) WithGroup(name string) slog.Handler {
	return queuedHandler{h.Handler.WithGroup(name), h.queue}
}
