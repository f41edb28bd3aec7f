package session

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"coordd/commands"
	"coordd/frontend/session/internal/routing"
	"coordd/internal/submit"
	"coordd/resp"
	"coordd/ring"
)

const (
	// noOpLag is how long writes wait for the local replica to catch up. The log answers them without it.
	noOpLag = 100 * time.Millisecond
	// noOpWords limits a write that is tried without the log. It runs twice then, once on an event loop.
	noOpWords = 256
)

// noOps answers writes that change nothing (core.Spec.NoOp), such as the polls of a lock or a queue, as
// linearizable reads. The local replica is only a hint. The writes pass the usual checks, and are tried again
// after a read index, whatever the read consistency. Meanwhile they keep their place among the node's proposals
// (submit.Holder), and any doubt sends them to the log. It is safe for concurrent use.
type noOps struct {
	node     *Node
	routes   *routing.Node
	timeouts timeouts // leave the log most of the request timeout

	// behind is the log time at which a group's read index has last failed. The replica gives no hints until it
	// has reached that time, so that writes do not keep waiting for one that lags.
	behind [ring.MaxGroups]atomic.Int64
}

// expects reports whether a segment of writes will probably change nothing. It does not block.
func (n *noOps) expects(x *executor, s *segment) bool {
	if slices.ContainsFunc(s.ops, (*op).needsEntry) || x.node.Memory.Shortage(s.group) != 0 { // apply may refuse it
		return false
	}
	g := n.routes.Cluster.Group(s.group)
	e := g.Engine()
	if e == nil {
		return false
	}
	views := e.Views(g.Now(), 0)
	defer views.Unlock()
	return views.TryLock(n.behind[s.group].Load()) && !slices.ContainsFunc(s.ops, func(o *op) bool {
		views.Select(o.db)
		_, ok := views.RunNoOp(o.call.spec, o.call.args)
		return !ok
	})
}

// needsEntry reports whether a write is logged whatever the data are.
func (o *op) needsEntry() bool {
	spec := o.call.spec
	if spec.NoOp == nil || spec.MayBeNoOp != nil && !spec.MayBeNoOp(o.call.args) {
		return true
	}
	return o.once != nil || o.extras != nil || len(o.call.args) > noOpWords
}

// context returns the context for answer.
func (n *noOps) context(looping bool) context.Context { return n.timeouts.begin(time.Now(), looping) }

// answer gives the segments of a held proposal their replies and withdraws it, or else reports false and leaves them
// as they were.
func (n *noOps) answer(ctx context.Context, held *submit.Held, segments ...*segment) bool {
	var views commands.Views
	withdrawn := held.Withdraw(ctx, func() bool {
		e, now := n.confirm(ctx, segments[0].group)
		if e == nil {
			return false
		}
		views = e.Views(now, 0)
		defer views.Unlock()
		return !slices.ContainsFunc(segments, func(s *segment) bool { return !s.runNoOps(&views) })
	})
	if !withdrawn {
		for _, s := range segments {
			for _, o := range s.ops {
				o.view = resp.Reply{}
			}
		}
		return false
	}
	defer views.Unlock()
	for _, s := range segments {
		s.touchKeys(&views)
	}
	return true
}

// confirm returns a group's replica after a read index, or nil.
func (n *noOps) confirm(ctx context.Context, group int) (e *commands.Engine, now int64) {
	g := n.routes.Cluster.Group(group)
	now, err := g.ReadIndex(n.node.Replication.MaxLag(ctx, noOpLag))
	if err != nil {
		n.behind[group].Store(g.Now())
		return nil, 0
	}
	return g.Engine(), now
}

// runNoOps gives the ops their replies from a confirmed replica. It reports false at one that needs the log.
func (s *segment) runNoOps(views *commands.Views) (ok bool) {
	for _, o := range s.ops {
		views.Select(o.db)
		if o.view, ok = views.RunNoOp(o.call.spec, o.call.args); !ok {
			return false
		}
	}
	return true
}

// touchKeys counts the ops as uses of their keys, as apply would have.
func (s *segment) touchKeys(views *commands.Views) {
	if s.queue.x.state.NoTouch {
		return
	}
	for _, o := range s.ops {
		views.Select(o.db)
		views.TouchNoOp(rand.Uint64(), o.call.spec, o.call.args)
	}
}
