package client

import (
	"context"
	"crypto/rand"
	"slices"
	"sync"

	"github.com/redis/go-redis/v9"

	"coordd/client/internal/failover"
)

// liveWaits is how many of a session's latest requests may still be granted. Two overlap normally.
const liveWaits = 4

// waitSession makes the waiting LOCK requests of one Acquire revocable. They are sent with ONCE,
// and the server never runs a request whose number has been acknowledged. So one UNLOCK that
// acknowledges them all both releases a grant and prevents a later one, in whatever order they arrive.
//
// Its methods are for one goroutine. The senders that they return are for one command each.
type waitSession struct {
	name string
	seq  int64
}

// waitSessions are reused because the server keeps each one for minutes.
var waitSessions = sync.Pool{New: func() any { return &waitSession{name: rand.Text()} }}

// routesOnce reports whether db is known not to choose a server by a command's first argument.
func routesOnce(db Doer) bool {
	switch db.(type) {
	case *Client, *redis.Client:
		return true
	}
	return false
}

// wait returns the sender for a waiting request. It does not resend, because a repeat under the
// same number would lose the owner's position in the queue.
func (s *waitSession) wait() sender {
	return s.next(liveWaits, func(ctx context.Context, db Doer, args ...any) *redis.Cmd {
		return doSingle(failover.Numbered.With(ctx), db, false, args)
	})
}

// revoke returns a sender whose command also revokes all earlier requests.
func (s *waitSession) revoke() sender { return s.next(1, doUrgent) }

// next numbers a request, and acknowledges all but the latest live ones.
func (s *waitSession) next(live int64, send sender) sender {
	s.seq++
	once := []any{"ONCE", s.name, s.seq, max(0, s.seq-live)}
	return func(ctx context.Context, db Doer, args ...any) *redis.Cmd {
		if !routesOnce(db) {
			return doIdempotent(ctx, db, args...)
		}
		cmd := send(ctx, db, slices.Concat(once, args)...)
		switch err := cmd.Err(); {
		case failover.OnceUnavailable(err):
			return doIdempotent(ctx, db, args...)
		case redis.HasErrorPrefix(err, "STALE"):
			cmd.SetErr(redis.Nil)
		}
		return cmd
	}
}
