package client

import (
	"context"
	"errors"
	"time"

	"github.com/redis/go-redis/v9"
)

// renew leaves the retrying to the lease: a retry by go-redis could follow Unlock.
func (l *Lock) renew(ctx context.Context) (held bool, err error) {
	return l.renewByToken(ctx, doEarly, l.cfg.TTL)
}

// followUp attaches the lock to its lease again once the time of KeepUntil has passed. A slow command may delay that.
func (l *Lock) followUp(ctx context.Context) (held bool, err error) {
	until := l.keepUntil.Load()
	if until == nil || l.cfg.Lease == nil || time.Until(*until) > 0 {
		return true, nil
	}
	underLease := func(ctx context.Context, db Doer, args ...any) *redis.Cmd {
		return l.cfg.Lease.attach(ctx, db, doRenewal, args)
	}
	held, err = l.renewByToken(ctx, underLease, l.cfg.TTL)
	if held {
		l.keepUntil.CompareAndSwap(until, nil)
	}
	return held, err
}

func (l *Lock) isExclusive() bool { return !l.cfg.Shared && l.cfg.Permits == 0 }

// renewByToken does not count an exclusive lock as held once its owner has downgraded it.
func (l *Lock) renewByToken(ctx context.Context, send sender, ttl time.Duration, options ...any) (held bool, err error) {
	args := []any{"LOCK", l.name, l.cfg.Owner, millis(ttl), "TOKEN", l.token}
	if l.isExclusive() {
		args = append(args, "EXCLUSIVE")
	}
	cmd := send(ctx, l.db, append(args, options...)...)
	if errors.Is(cmd.Err(), redis.Nil) {
		l.refused.Store(true)
	}
	return wasHeld(cmd)
}
