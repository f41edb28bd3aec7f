package client

import (
	"cmp"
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
	// MaxTries is how many times an item can fail before it moves to the dead-letter list. 0 means 30,
	// or no limit for a user who may not write to that list. A crash of its worker uses no try.
	MaxTries int
	// RetryDelay is how long an item waits after its first failure. 0 means 1 s.
	RetryDelay time.Duration
	// Worker is this worker's name. Empty means the host, the process ID and a random part.
	Worker string
	// OnError is called with errors other than those of handlers, such as an unreachable
	// server or a lost reservation (ErrLost). It must not block. nil means that they go to ErrorLog.
	OnError func(error)

	// MaxRetryDelay is the time up to which the delay doubles with each try, with jitter. 0 means an hour, or
	// RetryDelay if that is longer. Set it to RetryDelay for a fixed delay.
	MaxRetryDelay time.Duration
	// RetryFirst returns a failed item to the front of the queue instead of its back. A few items that
	// keep failing can then hold up all others.
	RetryFirst bool
	// Timeout is the time limit of a handler; 0 means none. At the limit its context ends, and the item
	// fails with ErrTimeLimit. Work does not wait for a handler that ignores this: it is overdue, and goes on
	// running beside the next items. Its item is not retried while it runs, for up to a Lease. If it then returns
	// nil, and has never called its context's Done, Err or Deadline, the item is done.
	Timeout time.Duration
	// StopTimeout is how long Work waits for its handlers after its context has ended; 0 means no limit. Their
	// contexts then end with ErrLost, their items are handed back without using a try, and their results are ignored.
	StopTimeout time.Duration
	// OnFailure, if set, is called when a handler has returned an error, panicked or timed out, and with
	// ErrCrashed. The worker waits for it for up to a second.
	OnFailure func(Item, error)
	// ErrorLog gets those failures too, without the items' values. nil means the standard logger.
	ErrorLog *log.Logger
}

func (cfg QueueConfig) check() error {
	err := cmp.Or(
		checkDuration("QueueConfig.Lease", cfg.Lease),
		checkDuration("QueueConfig.RetryDelay", cfg.RetryDelay),
		checkDuration("QueueConfig.Timeout", cfg.Timeout),
		checkDuration("QueueConfig.StopTimeout", cfg.StopTimeout),
	)
	if err == nil && cfg.MaxRetryDelay < cfg.RetryDelay {
		return fmt.Errorf("client: the queue's MaxRetryDelay, %v, is below its RetryDelay, %v", cfg.MaxRetryDelay, cfg.RetryDelay)
	}
	return err
}

// position returns the option of RESERVE and NACK that says where an item returns.
func (cfg QueueConfig) position() []any {
	if cfg.RetryFirst {
		return nil
	}
	return []any{"BACK"}
}

// Queue is a work queue of strings with at-least-once delivery. An item is removed only after
// its handler has succeeded. It is delivered again if its worker dies or is disconnected
// before acknowledging it. The queue is stored as an ordinary list.
type Queue struct {
	db   Doer
	list string
	cfg  QueueConfig

	hasDefaultTries bool
}

// By default a job is retried for about 17 hours, which outlasts a dependency that is down for a night.
const (
	defaultMaxTries      = 30
	defaultMaxRetryDelay = time.Hour
)

// NewQueue returns a Queue. It does not contact the server.
func NewQueue(db Doer, list string, cfg QueueConfig) *Queue {
	if cfg.Lease == 0 {
		cfg.Lease = 30 * time.Second
	}
	if cfg.RetryDelay == 0 {
		cfg.RetryDelay = time.Second
	}
	if cfg.MaxRetryDelay == 0 {
		cfg.MaxRetryDelay = max(defaultMaxRetryDelay, cfg.RetryDelay)
	}
	hasDefaultTries := cfg.MaxTries == 0
	if hasDefaultTries {
		cfg.MaxTries = defaultMaxTries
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
	return &Queue{db: db, list: list, cfg: cfg, hasDefaultTries: hasDefaultTries}
}

// Item is an item that is reserved for this worker.
type Item struct {
	Value  string
	Tries  int64 // its failures so far, plus one
	Ticket int64 // identifies this delivery in logs and in coordd queue

	// ID is the same in every delivery of the job.
	ID string
	// Enqueued is when the job was pushed, or when its schedule was due. For one that LPUSH has added, it is
	// the time of the first delivery.
	Enqueued time.Time
}

// Work calls handle for each item, up to concurrency at a time. It occupies one connection
// while the queue is empty. An item is removed if handle returns nil. After an error or a panic
// it is delivered again later; see also Permanent, RetryAfter and Postpone. A handler's context does
// not end with ctx, but at the Timeout or StopTimeout, or when its reservation is lost (ErrLost) and
// another worker may have the item.
//
// An item whose worker dies returns after the Lease, and from the second time in a row after a further random
// delay. At the twelfth it is dead-lettered, and OnFailure gets ErrCrashed.
//
// When ctx ends, Work stops reserving items, waits for the running handlers up to the StopTimeout,
// and returns nil. It takes at most 7 s longer than that, also without a quorum.
// An item that arrives after ctx has ended, or whose handler returns ctx's error, is handed back
// without using up a try. An error reply such as WRONGTYPE stops Work in the same way, and is
// returned. OOM, DISKFULL and BUSY go to OnError, and Work tries again.
func (q *Queue) Work(ctx context.Context, concurrency int, handle func(ctx context.Context, item Item) error) error {
	if err := q.cfg.check(); err != nil {
		return err
	}
	return newWorker(q, handle, max(1, concurrency)).run(ctx)
}
