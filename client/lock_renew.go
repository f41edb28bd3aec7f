package client

import (
	"context"
	"errors"
	"time"

	"github.com/redis/go-redis/v9"
)

// renew leaves the retrying to the lease: a retry by go-redis could follow Unlock.
func (l *Lock) renew(ctx context.Context) (held bool, err error) {
	return l.lease.fallback.run(
		func() (bool, error) { return l.renewByToken(ctx, doEarly, l.cfg.TTL, l.modeChecked.Load()) },
		func() (bool, error) { return l.extend(ctx, doRenewal) },
	)
}

// followUp sends the renewals that a slow command may delay, if any is due.
func (l *Lock) followUp(ctx context.Context) (held bool, err error) {
	if l.lease.fallback.needed.Load() {
		return true, nil
	}
	// An older cluster refuses EXCLUSIVE only after a slow command has ended, so renew must not be
	// the first to try it.
	if l.isExclusive() && !l.modeChecked.Load() {
		if held, err := l.renewByToken(ctx, doRenewal, l.cfg.TTL, true, "EARLY"); !held {
			return false, err
		}
		l.modeChecked.Store(true)
	}
	until := l.keepUntil.Load()
	if until == nil || l.cfg.Lease == nil || time.Until(*until) > 0 {
		return true, nil
	}
	underLease := func(ctx context.Context, db Doer, args ...any) *redis.Cmd {
		return l.cfg.Lease.attach(ctx, db, doRenewal, args)
	}
	held, err = l.renewByToken(ctx, underLease, l.cfg.TTL, true)
	if held {
		l.keepUntil.CompareAndSwap(until, nil)
	}
	return held, err
}

func (l *Lock) isExclusive() bool { return !l.cfg.Shared && l.cfg.Permits == 0 }

// renewByToken needs feature version 5. With checkMode, from version 6, a downgraded lock is not held.
func (l *Lock) renewByToken(ctx context.Context, send sender, ttl time.Duration, checkMode bool, options ...any) (held bool, err error) {
	request := func(mode ...any) func() (bool, error) {
		args := append([]any{"LOCK", l.name, l.cfg.Owner, millis(ttl), "TOKEN", l.token}, mode...)
		return func() (bool, error) {
			cmd := send(ctx, l.db, append(args, options...)...)
			if errors.Is(cmd.Err(), redis.Nil) {
				l.refused.Store(true)
			}
			return wasHeld(cmd)
		}
	}
	if checkMode && l.isExclusive() {
		return l.anyMode.run(request("EXCLUSIVE"), request())
	}
	return request()()
}

// extend resets the lock's TTL in a cluster that cannot renew by token. Another token means that the lock was lost meanwhile.
func (l *Lock) extend(ctx context.Context, send sender) (held bool, err error) {
	token, err := l.lock(ctx, send, 0)
	switch {
	case errors.Is(err, redis.Nil), isWrongType(err):
		return false, nil
	case err != nil:
		return false, err
	case token != l.token:
		l.giveUp()
		return false, nil
	}
	return true, nil
}
