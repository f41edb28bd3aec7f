package client

import (
	"context"
	"fmt"
	"log"
	"time"
)

// QueueConfig configures a Queue. The zero value is valid.
type QueueConfig struct {
	// Lease is how long an item stays reserved without a renewal, before another worker can
	// get it. It is renewed while the handler runs. 0 means 30 s.
	Lease time.Duration
	// MaxTries is how many times an item is delivered before it moves to the dead-letter list.
	// 0 means no limit.
	MaxTries int
	// RetryDelay is how long an item waits after its handler fails. 0 means 1 s.
	RetryDelay time.Duration
	// Worker is this worker's name. Empty means the host, the process ID and a random part.
	Worker string
	// OnError is called with errors other than those of handlers, such as an unreachable
	// server or a lost reservation (ErrLost). It must not block. nil means that they go to ErrorLog.
	OnError func(error)

	// MaxRetryDelay, if set, makes the delay double with each try, with jitter, up to this time.
	MaxRetryDelay time.Duration
	// RetryFirst returns a failed item to the front of the queue instead of its back. A few items that
	// keep failing can then hold up all others.
	RetryFirst bool
	// Timeout is the time limit of a handler; 0 means none. At the limit its context ends, and the item
	// fails with ErrTimeLimit. Work does not wait for a handler that ignores this: it goes on running
	// beside the next items, and its result is ignored.
	Timeout time.Duration
	// OnFailure, if set, is called when a handler has returned an error, panicked or timed out. The worker
	// waits for it for up to a second.
	OnFailure func(Item, error)
	// ErrorLog gets those failures too, without the items' values. nil means the standard logger.
	ErrorLog *log.Logger
}

func (cfg QueueConfig) check() error {
	switch {
	case cfg.Timeout < 0:
		return fmt.Errorf("client: the queue's Timeout is negative: %v", cfg.Timeout)
	case cfg.MaxRetryDelay != 0 && cfg.MaxRetryDelay < cfg.RetryDelay:
		return fmt.Errorf("client: the queue's MaxRetryDelay, %v, is below its RetryDelay, %v", cfg.MaxRetryDelay, cfg.RetryDelay)
	}
	return nil
}

// Queue is a work queue of strings with at-least-once delivery. An item is removed only after
// its handler has succeeded. It is delivered again if its worker dies or is disconnected
// before acknowledging it. The queue is stored as an ordinary list.
type Queue struct {
	db   Doer
	list string
	cfg  QueueConfig
}

// NewQueue returns a Queue. It does not contact the server.
func NewQueue(db Doer, list string, cfg QueueConfig) *Queue {
	if cfg.Lease == 0 {
		cfg.Lease = 30 * time.Second
	}
	if cfg.RetryDelay == 0 {
		cfg.RetryDelay = time.Second
	}
	if cfg.Worker == "" {
		cfg.Worker = processName()
	}
	if cfg.ErrorLog == nil {
		cfg.ErrorLog = log.Default()
	}
	if cfg.OnError == nil {
		cfg.OnError = func(err error) { cfg.ErrorLog.Printf("coordd: queue %q: %v", list, err) }
	}
	return &Queue{db, list, cfg}
}

// maxRoutedPush is in bytes. A larger push may outlast its attempt at a healthy leader, and be written twice.
const maxRoutedPush = 1 << 20

// Push adds items to the end of the queue. If it returns nil, a majority of the servers has
// stored them. After ErrUnknownOutcome they were pushed once or not at all.
func (q *Queue) Push(ctx context.Context, items ...string) error {
	args, size := []any{"LPUSH", q.list}, 0
	for _, item := range items {
		args = append(args, item)
		size += len(item)
	}
	send := sender(doOnce)
	if size <= maxRoutedPush {
		send = send.routed(routeTo(q.list))
	}
	return send(ctx, q.db, args...).Err()
}

// Item is an item that is reserved for this worker.
type Item struct {
	Value  string
	Tries  int64 // the number of deliveries, including this one
	Ticket int64 // identifies this delivery in logs and in coordd queue
}

// Work calls handle for each item, up to concurrency at a time. It occupies one connection
// while the queue is empty. An item is removed if handle returns nil. After an error or a panic
// it is delivered again later; see also Permanent and RetryAfter. A handler's context does not end
// with ctx, but at the Timeout, or when its reservation is lost (ErrLost) and another worker may
// have the item.
//
// An item that may have killed earlier workers runs alone: the other handlers of db, in all its
// queues, finish first and start again afterwards.
//
// When ctx ends, Work stops reserving items, waits for the running handlers and returns nil. It
// takes at most 7 s longer than they do, also without a quorum. An item that arrives after ctx has
// ended, or whose handler returns ctx's error, is handed back without using up a try (from feature
// version 3). An error reply such as WRONGTYPE stops Work in the same way, and is returned. OOM,
// DISKFULL and BUSY go to OnError, and Work tries again.
func (q *Queue) Work(ctx context.Context, concurrency int, handle func(ctx context.Context, item Item) error) error {
	if err := q.cfg.check(); err != nil {
		return err
	}
	concurrency = max(1, concurrency)
	slots := concurrency
	if q.cfg.Timeout > 0 {
		slots++ // an overdue handler runs beside the next
	}
	gate, leave := joinGate(q.db, slots)
	defer leave()
	return newWorker(q, handle, gate, concurrency).run(ctx)
}
