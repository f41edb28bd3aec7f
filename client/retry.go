package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/redis/go-redis/v9"
)

const (
	defaultRetries = 3 // as in go-redis
	minBackoff     = 20 * time.Millisecond
	maxBackoff     = 500 * time.Millisecond
)

func backoff(attempt int) time.Duration { return min(maxBackoff, minBackoff<<min(attempt, 8)) }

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
	for attempt := 0; ; attempt++ {
		cmd := redis.NewCmd(ctx, args...)
		if err := ctx.Err(); err != nil {
			cmd.SetErr(err)
			return cmd
		}
		err := process(ctx, noRetryCmd{cmd})
		reloadSlots(ctx, db, err)
		if err == nil || !safeToRetry(err) || attempt >= retries {
			return markUnknown(cmd)
		}
		sleep(ctx, backoff(attempt))
	}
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

// isTemporary reports whether err is a failure that a later attempt may not have.
// A node that shuts down replies UNBLOCKED to the requests that wait on it.
func isTemporary(err error) bool {
	if err == nil || errors.Is(err, ErrNoMember) {
		return false
	}
	return mayHaveDone(err) || safeToRetry(err) || redis.HasErrorPrefix(err, "UNBLOCKED")
}

// retry repeats request after temporary errors until ctx ends, and returns its last error.
func retry(ctx context.Context, request func() error) error {
	for attempt := 0; ; attempt++ {
		if err := request(); !isTemporary(err) || !sleep(ctx, backoff(attempt)) {
			return err
		}
	}
}

// safeToRetry reports whether err is temporary and the command did not run.
func safeToRetry(err error) bool {
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Op == "dial"
	}
	return errors.Is(err, redis.ErrPoolTimeout) || redis.IsMaxClientsError(err) || redis.IsClusterDownError(err) ||
		redis.IsLoadingError(err) || redis.IsTryAgainError(err) || redis.IsReadOnlyError(err) || redis.IsMasterDownError(err)
}

// markUnknown adds ErrUnknownOutcome to the error of a command that may have run.
func markUnknown(cmd *redis.Cmd) *redis.Cmd {
	err := cmd.Err()
	if err == nil || safeToRetry(err) || errors.Is(err, redis.ErrClosed) {
		return cmd
	}
	if _, replied := errors.AsType[redis.Error](err); !replied || redis.HasErrorPrefix(err, "UNKNOWN ") {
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
		if attempt >= defaultRetries || !sleep(ctx, backoff(attempt)) {
			return false, err
		}
	}
}
