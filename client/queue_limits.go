package client

import (
	"cmp"
	"context"
	"errors"
	"time"
)

// QueueLimits hold for all workers of a queue together. The zero value has none.
type QueueLimits struct {
	// Rate is the most items that are delivered in any period of Per, retries included. 0 means no limit.
	Rate int
	// Per is that period. 0 means 1 s.
	Per time.Duration
	// Concurrency is the most items that are reserved at a time. 0 means no limit.
	Concurrency int
}

// SetLimits replaces the queue's limits, which the servers keep and enforce.
func (q *Queue) SetLimits(ctx context.Context, limits QueueLimits) error {
	if err := checkDuration("QueueLimits.Per", limits.Per); err != nil {
		return err
	}
	if limits.Per != 0 && limits.Rate == 0 {
		return errors.New("client: QueueLimits has Per but no Rate")
	}
	per := millis(cmp.Or(limits.Per, time.Second))
	return doOnce(ctx, q.db, "QUEUELIMIT", q.list, "RATE", limits.Rate, per, "CONCURRENCY", limits.Concurrency).Err()
}
