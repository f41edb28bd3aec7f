package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/internal/retry"
)

const defaultRetries = 3 // as in go-redis

var backoff = retry.Backoff{Min: 20 * time.Millisecond, Max: 500 * time.Millisecond}

// noRetryCmd is a command that go-redis does not resend after a failure. A
// ClusterClient still follows MOVED and ASK for it.
type noRetryCmd struct{ *redis.Cmd }

// NoRetry implements redis.Cmder.
func (noRetryCmd) NoRetry() bool { return true }

// doOnce runs a command at most once, whatever retries db is configured for. The
// retries are spent only on failures that prove the command did not run. If it
// may have run, the error wraps ErrUnknownOutcome.
func doOnce(ctx context.Context, db Doer, args ...any) *redis.Cmd {
	var process func(context.Context, redis.Cmder) error
	var retries int
	// Concrete types, because a wrapper that embeds a client has Process too, and
	// calling it would bypass the wrapper's own Do.
	switch db := db.(type) {
	case *redis.Client:
		process, retries = db.Process, db.Options().MaxRetries
	case *redis.ClusterClient:
		process, retries = db.Process, db.Options().MaxRedirects
	case *redis.Ring:
		process, retries = db.Process, db.Options().MaxRetries
	case *redis.Conn:
		process, retries = db.Process, defaultRetries
	default:
		return markUnknown(db.Do(ctx, args...))
	}
	for attempt := range backoff.Attempts(ctx) {
		if ctx.Err() != nil {
			break
		}
		cmd := redis.NewCmd(ctx, args...)
		err := process(ctx, noRetryCmd{cmd})
		reloadSlots(ctx, db, err)
		if err == nil || !safeToRetry(err) || attempt >= retries {
			return markUnknown(cmd)
		}
	}
	return failedCmd(ctx, args, ctx.Err())
}

// failedCmd returns the result of a command that was not run.
func failedCmd(ctx context.Context, args []any, err error) *redis.Cmd {
	cmd := redis.NewCmd(ctx, args...)
	cmd.SetErr(err)
	return cmd
}

// doIdempotent runs a command that go-redis may resend.
func doIdempotent(ctx context.Context, db Doer, args ...any) *redis.Cmd {
	cmd := db.Do(ctx, args...)
	reloadSlots(ctx, db, cmd.Err())
	return cmd
}

// reloadSlots makes a ClusterClient look for a new leader, in the background, after
// a temporary error. By itself it keeps using a dead node for up to a minute.
func reloadSlots(ctx context.Context, db Doer, err error) {
	if cluster, ok := db.(*redis.ClusterClient); ok && ctx.Err() == nil && isTemporary(err) {
		cluster.ReloadState(ctx)
	}
}

// isReply reports whether err is an error reply of one of the given kinds.
func isReply(err error, kinds retry.Kind) bool {
	reply, ok := errors.AsType[redis.Error](err)
	return ok && kinds.Matches(reply.Error())
}

// isFinal reports whether err ends a wait for a lock or an item. That includes UNBLOCKED,
// which a blocked write gets only from an operator's CLIENT UNBLOCK.
func isFinal(err error) bool {
	_, replied := errors.AsType[redis.Error](err)
	return errors.Is(err, redis.ErrClosed) || replied && !errors.Is(err, redis.Nil) && !isReply(err, retry.Failover)
}

// mayHaveRun reports whether a request that failed with err, or an earlier attempt at it
// by go-redis, may have taken effect.
func mayHaveRun(err error) bool { return !errors.Is(err, redis.Nil) && !isFinal(err) }

// isTemporary reports whether err is a failure that a later attempt may not have.
// A node that shuts down replies UNBLOCKED to the reads that wait on it.
func isTemporary(err error) bool {
	return err != nil && !errors.Is(err, ErrNoMember) && (mayHaveRun(err) || isReply(err, retry.Unblocked))
}

// repeat runs request again after temporary errors until ctx ends, and returns its last error.
func repeat(ctx context.Context, request func() error) (err error) {
	for range backoff.Attempts(ctx) {
		if err = request(); !isTemporary(err) {
			break
		}
	}
	return err
}

// safeToRetry reports whether err is temporary and the command did not run.
func safeToRetry(err error) bool {
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Op == "dial"
	}
	return errors.Is(err, redis.ErrPoolTimeout) || isReply(err, retry.Unavailable)
}

// markUnknown adds ErrUnknownOutcome to the error of a command that may have run.
func markUnknown(cmd *redis.Cmd) *redis.Cmd {
	err := cmd.Err()
	if err == nil || safeToRetry(err) || errors.Is(err, redis.ErrClosed) {
		return cmd
	}
	if _, replied := errors.AsType[redis.Error](err); !replied || isReply(err, retry.Unknown) {
		cmd.SetErr(fmt.Errorf("%w (%w)", err, ErrUnknownOutcome))
	}
	return cmd
}

// wasHeld reads the reply to a renewal or a release: 0 and NOLEASE mean not held.
func wasHeld(cmd *redis.Cmd) (bool, error) {
	reply, err := cmd.Result()
	if isNoLease(err) {
		return false, nil
	}
	return err == nil && reply != int64(0), err
}

// releaseCmd is an UNLOCK, ACK, NACK or LEASE REVOKE. These are safe to resend, but
// reply "not held" the second time, which counts only if no earlier attempt may have run.
type releaseCmd struct {
	db         Doer
	args       []any
	mayHaveRun bool
}

// send runs the command, and resends it a few times if its reply is lost. It may
// be called again after an error.
func (r *releaseCmd) send(ctx context.Context) (released bool, err error) {
	for attempt := 0; ; attempt++ {
		held, err := wasHeld(doOnce(ctx, r.db, r.args...))
		if !errors.Is(err, ErrUnknownOutcome) {
			return err == nil && (held || r.mayHaveRun), err
		}
		r.mayHaveRun = true
		if attempt >= defaultRetries || !backoff.Wait(ctx, attempt) {
			return false, err
		}
	}
}
