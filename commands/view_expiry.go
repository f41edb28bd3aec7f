package commands

import (
	"cmp"
	"context"
	"time"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/internal/wait"
	"coordd/resp"
	"coordd/store"
)

// A read never hides anything by a clock, because a later leader's clock may be behind. If it depends on
// a deadline that has passed (store/overdue.go), it waits for the log in up to two steps:
//
//  1. An entry takes log time past the deadline. That hides a key, even if others are removed before it.
//  2. The backlog of expiry ends. Members, counts and the items of queues may need that.
//
// While a script has stopped expiry (store/expiry_stop.go), no entry does the first, so a read waits as for a backlog.

// OnOverdue sets how a read asks for an entry, for a log whose read index does not wait for deadlines.
// advance returns when the engine has reached logTime, or has no deadline up to then. OnOverdue must
// be called before the first view.
func (e *Engine) OnOverdue(advance func(ctx context.Context, logTime int64) error) {
	e.advance = advance
}

// Confirmed says that the time of the views is the leader's, from a read index. A read then shows nothing
// that is due by that time. It may wait for the log until ctx ends, so check Err after each.
func (v *Views) Confirmed(ctx context.Context) {
	if v.engine.advance != nil {
		v.ctx, v.until = ctx, v.now
	}
}

// OnBacklog sets a reply that a read gives instead of waiting for a backlog.
func (v *Views) OnBacklog(reply *resp.Reply) { v.backlogReply = reply }

// Err is not nil if the last read has no reply, because this replica could not reach a deadline.
func (v *Views) Err() error { return v.err }

func (v *Views) runAfterExpiry(seed uint64, spec *core.Spec, args []string) resp.Reply {
	if v.brief {
		return errs.TooMuchWork
	}
	if v.until != 0 && !v.advanced && v.duringStop == 0 {
		if v.err = v.engine.advance(v.ctx, v.until); v.err != nil {
			return resp.Reply{}
		}
		v.advanced = true // until still counts, since a stop may have come first
		return v.Run(seed, spec, args)
	}
	if v.backlogReply != nil {
		return *v.backlogReply
	}
	if v.err = v.awaitExpiry(); v.err != nil {
		return resp.Reply{}
	}
	reply, _ := v.takeTurn(seed, spec, args, final)
	return reply
}

// expiryStall is how long expiry may stand still. A stale read then gives up, and sees the members.
const expiryStall = time.Second

// awaitExpiry returns when all that is due by the present log time has been removed. While the log or its expiry
// stands still, a confirmed read fails if its context has ended or its replica is gone.
func (v *Views) awaitExpiry() error {
	e := v.engine
	until := v.duringStop // log time
	for {
		var now, next, logTime int64
		var stopped bool
		applied := e.views.applied.Next()
		e.Inspect(0, func(tx *store.Tx) {
			now, next, logTime, stopped = tx.Clocks().ExpiryTime(), tx.Clocks().NextExpiry(), tx.Clocks().LogTime(), tx.ExpiryStop().Active()
		})
		until = cmp.Or(until, now)
		done := (next == 0 || next > until) && !(stopped && now < until)
		stoppedForLong := logTime-now >= expiryStall.Milliseconds()
		if done || v.ctx == nil && (stoppedForLong || now == e.views.stalledAt.Load()) {
			return nil
		}
		if wait.ClosesWithin(applied, expiryStall) && !stoppedForLong {
			continue
		}
		if v.ctx == nil {
			e.views.stalledAt.Store(now)
			return nil
		}
		if err := cmp.Or(v.ctx.Err(), e.advance(v.ctx, now)); err != nil {
			return err
		}
	}
}
