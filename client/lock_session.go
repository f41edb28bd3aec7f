package client

import (
	"context"
	"crypto/rand"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/redis/go-redis/v9"

	"coordd/client/internal/failover"
)

// liveWaits is how many of a session's latest requests may still be granted. Two overlap normally.
const liveWaits = 4

// lockSession makes the LOCK requests of one acquisition revocable. They are sent with ONCE,
// and the server never runs a request whose number has been acknowledged. So one UNLOCK that
// acknowledges them all both releases a grant and prevents a later one, in whatever order they arrive.
// A Member orders its additions and removals in the same way.
//
// Its methods are for one goroutine. The senders that they return are for one command each.
type lockSession struct {
	name string
	seq  int64
	bare atomic.Bool // the latest request went without ONCE
}

// lockSessions are reused because the server keeps each one for minutes.
var lockSessions = sync.Pool{New: func() any { return &lockSession{name: rand.Text()} }}

// routesOnce reports whether db is known not to choose a server by a command's first argument.
func routesOnce(db Doer) bool {
	switch db.(type) {
	case *Client, *redis.Client:
		return true
	}
	return false
}

// request returns the sender for a LOCK that goes through send.
func (s *lockSession) request(send sender) sender { return s.next(liveWaits, send) }

// revoke returns a sender whose command also revokes all earlier requests.
func (s *lockSession) revoke() sender { return s.next(1, doUrgent) }

// next numbers a request, and acknowledges all but the latest live ones.
func (s *lockSession) next(live int64, send sender) sender {
	s.seq++
	once := []any{"ONCE", s.name, s.seq, max(0, s.seq-live)}
	return func(ctx context.Context, db Doer, args ...any) *redis.Cmd {
		if routesOnce(db) {
			cmd := send(ctx, db, slices.Concat(once, args)...)
			if redis.HasErrorPrefix(cmd.Err(), "STALE") {
				cmd.SetErr(redis.Nil)
			}
			if !failover.LacksMemoryForOnce(cmd.Err()) {
				s.bare.Store(false)
				return cmd
			}
		}
		s.bare.Store(true)
		return send(ctx, db, args...)
	}
}
