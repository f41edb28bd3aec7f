package client

import (
	"context"
	"io"
	"testing"
	"testing/synctest"
	"time"
)

func TestCallsReturnSoonAfterTheirContextWithoutAQuorum(t *testing.T) {
	run := func(lead func(context.Context, *Lock) error) func(context.Context, Doer) {
		return func(ctx context.Context, db Doer) { NewElection(db, "e", ElectionConfig{}).Run(ctx, lead) }
	}
	for name, c := range map[string]struct {
		answered int // requests before the outage
		call     func(context.Context, Doer)
		limit    time.Duration
	}{
		"candidate":      {0, run(nil), stopGrace},
		"idle leader":    {1, run(func(ctx context.Context, _ *Lock) error { <-ctx.Done(); return nil }), stopGrace},
		"writing leader": {1, run(func(ctx context.Context, term *Lock) error { return term.Fence(ctx, "INCR", "n").Err() }), 2 * stopGrace},
		"worker":         {0, func(ctx context.Context, db Doer) { NewQueue(db, "q", QueueConfig{}).Work(ctx, 4, nil) }, longestWait + stopGrace},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				c.call(ctx, play(func(n int, _ string) (any, error) {
					if n > c.answered {
						time.Sleep(time.Minute)
						return nil, io.EOF
					}
					return int64(1), nil
				}))
				if ended, _ := ctx.Deadline(); time.Since(ended) > c.limit {
					t.Errorf("returned %v after its context", time.Since(ended))
				}
				time.Sleep(time.Hour) // for the abandoned requests
			})
		})
	}
}
