package session

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"coordd/commands"
	"coordd/frontend/session/internal/routing"
	"coordd/ring"
)

// noOpWait is how long writes wait for a read index before they go to the log after all.
const noOpWait = 100 * time.Millisecond

// noOps answers writes that change nothing (commands.Spec.NoOp), such as the polls of a lock or a queue, as
// linearizable reads. The local replica is only a hint. The writes pass the usual checks, and are tried again
// after a read index, whatever the read consistency. Any doubt sends them to the log. It is safe for concurrent use.
type noOps struct {
	routes   *routing.Node
	timeouts timeouts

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
		return !views.SeemsNoOp(o.call.spec, o.call.args)
	})
}

// needsEntry reports whether a write is logged whatever the data are.
func (o *op) needsEntry() bool {
	spec := o.call.spec
	if spec.NoOp == nil || spec.MayBeNoOp != nil && !spec.MayBeNoOp(o.call.args) {
		return true
	}
	return o.once != nil || o.extras != nil || o.lastStop().reason == changesData
}

// context returns the context for confirm.
func (n *noOps) context(looping bool) context.Context { return n.timeouts.begin(time.Now(), looping) }

// confirm returns a group's replica after a read index, or nil.
func (n *noOps) confirm(ctx context.Context, group int) (e *commands.Engine, now int64) {
	g := n.routes.Cluster.Group(group)
	now, err := g.ReadIndex(ctx)
	if err != nil {
		n.behind[group].Store(g.Now())
		return nil, 0
	}
	return g.Engine(), now
}

// answerNoOps takes the result of confirm, and answers a segment up to the first op that needs the log.
func (x *executor) answerNoOps(s *segment, e *commands.Engine, now int64) outcome {
	if e == nil {
		return stopAfter(0, &stop{reason: changesData})
	}
	views := e.Views(now, 0)
	defer views.Unlock()
	for n, o := range s.ops {
		views.Select(o.db)
		reply, ok := views.RunNoOp(o.call.spec, o.call.args, !x.state.NoTouch)
		if !ok {
			return stopAfter(n, &stop{reason: changesData})
		}
		o.view = reply
	}
	return outcome{answered: len(s.ops)}
}
