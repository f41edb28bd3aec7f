package client

import (
	"context"
	"errors"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/client/internal/failover"
	"coordd/internal/retry"
)

const defaultRetries = 3 // as in go-redis

var backoff = retry.Backoff{Min: 20 * time.Millisecond, Max: 500 * time.Millisecond}

// noRetryCmd is a command that go-redis does not resend after a failure. A
// ClusterClient still follows MOVED and ASK for it.
type noRetryCmd struct{ *redis.Cmd }

// NoRetry implements redis.Cmder.
func (noRetryCmd) NoRetry() bool { return true }

// sender runs a command, and decides about retries.
type sender func(ctx context.Context, db Doer, args ...any) *redis.Cmd

// routed returns a sender for a request of a lock, pool or queue. A Client sends it to the leader of its key.
// A client that is derived from one does not, since it may have a database or user of its own.
func (send sender) routed(route *failover.Route) sender {
	return func(ctx context.Context, db Doer, args ...any) *redis.Cmd {
		if _, dialed := db.(*Client); dialed {
			ctx = route.With(ctx)
		}
		return send(ctx, db, args...)
	}
}

func routeTo(key string) *failover.Route { return &failover.Route{Key: key} }

// doOnce runs a command at most once, whatever retries db is configured for. If it may have
// run but there is no reply, the error wraps ErrUnknownOutcome.
func doOnce(ctx context.Context, db Doer, args ...any) *redis.Cmd {
	if err := checkServer(ctx, db); err != nil {
		return failedCmd(ctx, args, err)
	}
	return markUnknown(doSingle(ctx, db, false, args))
}

// doUrgent is doOnce for a release, which must not wait behind blocked commands.
func doUrgent(ctx context.Context, db Doer, args ...any) *redis.Cmd {
	defer findLeader(db, 0)()
	if _, isRing := db.(*redis.Ring); isRing { // doSingle cannot use its pipeline connections
		return markUnknown(doPromptly(ctx, db, failover.Urgent, args))
	}
	return markUnknown(doSingle(failover.Urgent.With(ctx), db, true, args))
}

// doSingle spends the retries of db only on failures that prove the command did not run. With
// pipelined it uses the separate connections that go-redis keeps for pipelines.
func doSingle(ctx context.Context, db Doer, pipelined bool, args []any) *redis.Cmd {
	var via interface {
		Process(context.Context, redis.Cmder) error
		Pipeline() redis.Pipeliner
	}
	var retries int
	// Concrete types, because a wrapper that embeds a client has Process too, and
	// calling it would bypass the wrapper's own Do.
	switch db := db.(type) {
	case *redis.Client:
		via, retries = db, db.Options().MaxRetries
	case *redis.ClusterClient:
		via, retries = db, db.Options().MaxRedirects
	case *redis.Ring:
		via, retries = db, db.Options().MaxRetries
		pipelined = false // go-redis panics if a Ring is closed as a pipeline starts
	case *redis.Conn:
		via, retries = db, defaultRetries
	default:
		return db.Do(ctx, args...)
	}
	process := via.Process
	if pipelined {
		process = func(ctx context.Context, cmd redis.Cmder) error {
			_, err := via.Pipeline().Pipelined(ctx, func(p redis.Pipeliner) error { return p.Process(ctx, cmd) })
			cmd.SetErr(err)
			return err
		}
	}
	for attempt := range backoff.Attempts(ctx) {
		if ctx.Err() != nil {
			break
		}
		cmd := redis.NewCmd(ctx, args...)
		err := process(ctx, noRetryCmd{cmd})
		reloadSlots(ctx, db, err)
		if err == nil || !failover.SafeToRetry(err) || failover.ScriptError(cmd) || attempt >= retries {
			return cmd
		}
	}
	return failedCmd(ctx, args, ctx.Err())
}

// doTogether runs writes on one key in order, each at most once, and in one round trip if db has pipelines. They must not
// block. Like a release, they do not wait behind blocked commands.
func doTogether(ctx context.Context, db Doer, key string, commands [][]any) []*redis.Cmd {
	defer findLeader(db, 0)()
	results, pipeline := make([]*redis.Cmd, len(commands)), make([]redis.Cmder, len(commands))
	for i, args := range commands {
		results[i] = redis.NewCmd(ctx, args...)
		pipeline[i] = noRetryCmd{results[i]}
	}
	switch db := db.(type) {
	case *Client:
		db.sender.RunTogether(routeTo(key).With(ctx), pipeline)
	case *redis.Client, *redis.ClusterClient:
		_, err := db.(redis.Cmdable).Pipelined(failover.Together.With(ctx), func(p redis.Pipeliner) error { return p.BatchProcess(ctx, pipeline...) })
		reloadSlots(ctx, db, err)
	default:
		for i, args := range commands {
			results[i] = doUrgent(ctx, db, args...)
		}
	}
	for _, cmd := range results {
		markUnknown(cmd)
	}
	return results
}

// failedCmd returns the result of a command that was not run.
func failedCmd(ctx context.Context, args []any, err error) *redis.Cmd {
	cmd := redis.NewCmd(ctx, args...)
	cmd.SetErr(err)
	return cmd
}

// doIdempotent runs a command that go-redis may resend.
func doIdempotent(ctx context.Context, db Doer, args ...any) *redis.Cmd {
	if err := checkServer(ctx, db); err != nil {
		return failedCmd(ctx, args, err)
	}
	standbyOf(db) // to know the nodes before the first renewal
	cmd := db.Do(failover.Idempotent.With(ctx), args...)
	reloadSlots(ctx, db, cmd.Err())
	return cmd
}

// isFinal reports whether err ends a wait for a lock or an item. That includes UNBLOCKED,
// which a blocked write gets only from an operator's CLIENT UNBLOCK.
func isFinal(err error) bool {
	return errors.Is(err, redis.ErrClosed) || errors.Is(err, ErrServerTooOld) || isRefusal(err)
}

// isRefusal reports whether err is an error reply that has nothing to do with a failover.
func isRefusal(err error) bool {
	_, replied := errors.AsType[redis.Error](err)
	return replied && !errors.Is(err, redis.Nil) && !failover.IsReply(err, retry.Failover)
}

// isPressure reports whether err is a refusal that a long-running loop waits out.
func isPressure(err error) bool { return failover.IsReply(err, retry.Pressure) }

func isDenied(err error) bool { return redis.HasErrorPrefix(err, "NOPERM") }

// mayHaveRun reports whether a request that failed with err, or an earlier attempt at it
// by go-redis, may have taken effect.
func mayHaveRun(err error) bool { return !errors.Is(err, redis.Nil) && !isFinal(err) }

// isTemporary reports whether err is a failure that a later attempt may not have.
// A node that shuts down replies UNBLOCKED to the reads that wait on it.
func isTemporary(err error) bool {
	return err != nil && !errors.Is(err, ErrNoMember) && (mayHaveRun(err) || failover.IsReply(err, retry.Unblocked))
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

// markUnknown adds ErrUnknownOutcome to the error of a command that may have run.
func markUnknown(cmd *redis.Cmd) *redis.Cmd {
	err := cmd.Err()
	if err == nil || failover.SafeToRetry(err) || failover.ScriptError(cmd) || errors.Is(err, redis.ErrClosed) || errors.Is(err, ErrUnknownOutcome) {
		return cmd
	}
	if _, replied := errors.AsType[redis.Error](err); !replied || failover.IsReply(err, retry.Unknown) {
		cmd.SetErr(failover.UnknownOutcome(err))
	}
	return cmd
}

// wasHeld reads the reply to a renewal or a release: 0, nil, NOLEASE and WRONGTYPE mean not held.
func wasHeld(cmd *redis.Cmd) (bool, error) {
	reply, err := cmd.Result()
	if isNoLease(err) || isWrongType(err) || errors.Is(err, redis.Nil) {
		return false, nil
	}
	return err == nil && reply != int64(0), err
}

// releaseCmd is an UNLOCK, ACK, NACK or LEASE REVOKE. These are safe to resend, but
// reply "not held" the second time, which counts only if no earlier attempt may have run.
type releaseCmd struct {
	db         Doer
	args       []any
	session    *lockSession    // if set, the command also revokes its requests
	route      *failover.Route // nil if it is not routed
	mayHaveRun bool
}

// send runs the command, and resends it a few times if its reply is lost. It may
// be called again after an error.
func (r *releaseCmd) send(ctx context.Context) (released bool, err error) {
	session := r.session
	if _, dialed := r.db.(*Client); dialed && r.route != nil && session == nil {
		// Only with ONCE does a repeat at the client's node have the reply of the routed attempt.
		session = lockSessions.Get().(*lockSession)
		defer lockSessions.Put(session)
	}
	for attempt := 0; ; attempt++ {
		send := sender(doUrgent)
		if session != nil {
			send = session.revoke()
		}
		if r.route != nil {
			send = send.routed(r.route)
		}
		held, err := wasHeld(send(ctx, r.db, r.args...))
		if !errors.Is(err, ErrUnknownOutcome) {
			return err == nil && (held || r.mayHaveRun), err
		}
		r.mayHaveRun = true
		if attempt >= defaultRetries || !backoff.Wait(ctx, attempt) {
			return false, err
		}
	}
}
