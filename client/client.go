package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/client/internal/failover"
	"coordd/internal/minserver"
	"coordd/internal/wait"
)

// Doer is the part of a go-redis client that this package uses. *Client, *redis.Client
// (also with Sentinel), *redis.ClusterClient and *redis.Ring implement it. Any other
// implementation, including a wrapper around a go-redis client, must not resend a command
// whose reply was lost.
type Doer interface {
	Do(ctx context.Context, args ...any) *redis.Cmd
}

// Errors to test for with errors.Is. Other error replies are returned as go-redis reports
// them.
var (
	// ErrHeld is returned by TryAcquire if another owner holds the lock.
	ErrHeld = errors.New("client: the lock is held by another owner")
	// ErrNotHeld is returned by Unlock, Resign and Revoke if the lock or lease was already
	// lost.
	ErrNotHeld = errors.New("client: no longer held")
	// ErrLost means that a lock, lease or reservation was lost or could not be renewed in
	// time. It is also the cause of the contexts that depend on it.
	ErrLost = errors.New("client: ownership lost")
	// ErrReleased means that the caller released a lock or lease. It is also the cause of the
	// contexts that depend on it.
	ErrReleased = errors.New("client: released")
	// ErrFenced means that a write was rejected because its fencing token is stale.
	ErrFenced = errors.New("client: fencing token is stale")
	// ErrDeadlock is returned by Acquire if waiting for the lock would deadlock.
	ErrDeadlock = errors.New("client: deadlock")
	// ErrNoLeader is returned by Election.Leader if there is no leader.
	ErrNoLeader = errors.New("client: the election has no leader")
	// ErrNoMember means that a pool is empty or has no member in rotation.
	ErrNoMember = errors.New("client: no member to pick")
	// ErrFallbackEnded is no failure. It tells the function that has heard of the start of a pool's
	// fallback that the cluster answers again; see Pool.WithFallback.
	ErrFallbackEnded = errors.New("client: the fallback has ended")
	// ErrUnknownOutcome means that a command ran once or not at all: its reply was
	// lost, or the server answered UNKNOWN. The error also wraps that cause. A Client
	// avoids it by asking again, with the exceptions that its documentation lists.
	ErrUnknownOutcome = failover.ErrUnknownOutcome
	// ErrServerTooOld means that the server must be upgraded to coordd 0.9.0 or later. Dial
	// returns it. With another go-redis client, each call does until the server has been upgraded.
	// Queue.Work also returns it if the cluster is held below feature version 9.
	ErrServerTooOld = minserver.ErrTooOld
)

// typed gives an error of the server that has a meaning here its own kind.
func typed(err error) error {
	switch {
	case redis.HasErrorPrefix(err, "FENCED"):
		return fmt.Errorf("%w: %w", ErrFenced, err)
	case redis.HasErrorPrefix(err, "DEADLOCK"):
		return fmt.Errorf("%w: %w", ErrDeadlock, err)
	}
	return err
}

// The longest that one request waits at the server. A client that goes away is
// noticed there at once in any case; this bounds how late this side notices that
// its caller has given up.
const longestWait = 2500 * time.Millisecond

// waitOf is for how long one request may wait at the server: well below the time
// after which the connection gives up a reply.
func waitOf(db Doer) time.Duration {
	const usual = 3 * time.Second
	timeout := usual
	switch db := db.(type) {
	case *Client:
		timeout = db.Options().ReadTimeout
	case *redis.Client:
		timeout = db.Options().ReadTimeout
	case *redis.ClusterClient:
		timeout = db.Options().ReadTimeout
	case *redis.Ring:
		if timeout = db.Options().ReadTimeout; timeout == 0 { // it keeps what it was given
			timeout = usual
		}
	}
	if timeout <= 0 { // none
		return longestWait
	}
	return min(longestWait, timeout/2)
}

// pool is that of a connection; size is 0 where it is not known.
type pool struct {
	size  int // of each server's connections, at most
	stats func() *redis.PoolStats
}

func poolOf(db Doer) pool {
	switch db := db.(type) {
	case *Client:
		return poolOf(db.Client)
	case *redis.Client:
		return pool{db.Options().PoolSize, db.PoolStats}
	case *redis.ClusterClient:
		return pool{db.Options().PoolSize, db.PoolStats}
	case *redis.Ring:
		return pool{db.Options().PoolSize, db.PoolStats}
	}
	return pool{}
}

// isCrowded tells whether half of the connections are in use. Of several servers'
// pools they are counted together, as if all were for one.
func (p pool) isCrowded() bool {
	if p.size == 0 {
		return false
	}
	stats := p.stats()
	return int(stats.TotalConns-stats.IdleConns) >= max(1, p.size/2)
}

// millis is a duration as the server takes it: rounded up, at least 1.
func millis(d time.Duration) int64 {
	return int64((max(d, 1)-1)/time.Millisecond) + 1
}

// checkDuration catches a number without a unit, such as 30 for 30 s, which Go takes for nanoseconds.
func checkDuration(name string, d time.Duration) error {
	switch {
	case d < 0:
		return fmt.Errorf("client: %s is negative: %v", name, d)
	case d > 0 && d < time.Millisecond:
		return fmt.Errorf("client: %s is %v, less than a millisecond; write a duration such as 30*time.Second", name, d)
	}
	return nil
}

// await runs request and returns early if ctx ends: go-redis does not interrupt a
// read when its context is cancelled. A successful result that comes too late is
// passed to discard, which may be nil.
func await[T any](ctx context.Context, request func() (T, error), discard func(T)) (T, error) {
	type result struct {
		value T
		err   error
	}
	results := make(chan result)
	go func() { // ends with the request
		value, err := request()
		select {
		case results <- result{value, err}:
		case <-ctx.Done():
			if err == nil && discard != nil {
				discard(value)
			}
		}
	}()
	select {
	case r := <-results:
		return r.value, r.err
	case <-ctx.Done():
		var zero T
		return zero, context.Cause(ctx)
	}
}

// stopGrace is how long a call whose context has ended still waits for a reply that its caller
// needs for a clean stop. It outlasts an election, and lets a program exit that has lost its quorum.
const stopGrace = 2 * time.Second

// withGrace returns a context that ends some time after ctx, with the same cause.
func withGrace(ctx context.Context, grace time.Duration) (context.Context, context.CancelFunc) {
	later, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		wait.Sleep(later, grace)
		cancel(context.Cause(ctx))
	})
	return later, func() {
		stop()
		cancel(nil)
	}
}

// finish runs f, and stops waiting for it a grace period after ctx has ended. f then continues.
func finish(ctx context.Context, grace time.Duration, f func() error) error {
	ctx, cancel := withGrace(ctx, grace)
	defer cancel()
	_, err := await(ctx, func() (any, error) { return nil, f() }, nil)
	return err
}

// scan reads an array of texts, integers and arrays. An *any takes any element.
func scan(reply []any, into ...any) error {
	if len(reply) != len(into) {
		return fmt.Errorf("client: reply has %d elements, expected %d", len(reply), len(into))
	}
	for i, element := range reply {
		var ok bool
		switch p := into[i].(type) {
		case *string:
			*p, ok = element.(string)
		case *int64:
			*p, ok = element.(int64)
		case *[]any:
			*p, ok = element.([]any)
		case *any:
			*p, ok = element, true
		}
		if !ok {
			return fmt.Errorf("client: reply element %d has unexpected type %T", i, element)
		}
	}
	return nil
}
