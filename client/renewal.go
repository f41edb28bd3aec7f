package client

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/client/internal/failover"
)

// committed is the reply to an early renewal that a slow command keeps from being applied. It
// confirms only what was certainly still held when the reply arrived.
const committed = "COMMITTED"

// maxLateGrants limits the attempts at a timely grant. After a slow command the server leaves time
// for the second, so more are used up only if the TTL is too short for the network.
const maxLateGrants = 5

// sendRenewal sends every renewal. It may run twice, and does not wait for the connections of
// the application or of another mode.
func sendRenewal(ctx context.Context, db Doer, mode failover.Mode, args []any) *redis.Cmd {
	return withStandby(ctx, db, 0, func(db Doer) *redis.Cmd {
		defer findLeader(db, 0)()
		return markUnknown(doPromptly(ctx, db, mode, args))
	})
}

// doEarly sends a renewal that a slow command does not delay. The reply may be COMMITTED.
func doEarly(ctx context.Context, db Doer, args ...any) *redis.Cmd {
	return sendRenewal(ctx, db, failover.Early, append(slices.Clip(args), "EARLY"))
}

// doRenewal sends a renewal that a slow command may delay.
func doRenewal(ctx context.Context, db Doer, args ...any) *redis.Cmd {
	return sendRenewal(ctx, db, failover.Urgent, args)
}

// within returns a sender that stops waiting after a time, even if db ignores contexts.
func (send sender) within(limit time.Duration) sender {
	return func(ctx context.Context, db Doer, args ...any) *redis.Cmd {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		return redis.NewCmdResult(await(ctx, func() (any, error) { return send(ctx, db, args...).Result() }, nil))
	}
}

// isTimely reports whether a grant that arrives now leaves time for its first renewal.
func isTimely(sent time.Time, ttl time.Duration) bool { return time.Since(sent) < ttl-ttl/3 }

// timelyGrant repeats a request for a hold until it fails or is granted in time. It returns when
// the last one was sent.
func timelyGrant(ttl time.Duration, request func() error) (sent time.Time, err error) {
	for range maxLateGrants {
		sent = time.Now()
		if err := request(); err != nil || isTimely(sent, ttl) {
			return sent, err
		}
	}
	return sent, fmt.Errorf("%w: a grant for %v took %v", ErrLost, ttl, time.Since(sent))
}
