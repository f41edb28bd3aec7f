package session

import (
	"cmp"
	"context"
	"slices"

	"coordd/commands"
	"coordd/resp"
)

// keepOps is the capacity that an idle queue keeps.
const keepOps = 512

// queue is adjacent data commands of one connection. It alone knows how far they have come.
type queue struct {
	x       *executor
	ops     []op
	head    int  // the ops before it have been taken by next
	scripts int  // ops from head on that run one
	gone    bool // the client takes no more replies
	parts   bool // the ops are those of a scatter, which handles their refusals itself

	plan    plan
	ctx     context.Context // of the attempts since the last reply or backoff; may be nil
	backoff backoff
	outage
}

// outage is the first failure of a pipeline. The later commands that need one of its groups were already
// waiting, so they share its timeout, and must not run ahead of it.
type outage struct {
	failure error
	failed  commands.GroupSet
}

// add returns a new op at the end. It is valid until the next call.
func (q *queue) add() *op {
	q.ops = slices.Grow(q.ops, 1)[:len(q.ops)+1] // reset has cleared it
	return &q.ops[len(q.ops)-1]
}

// next answers the first op that has not been taken, and takes it.
func (q *queue) next() *op {
	o := &q.ops[q.head]
	for !o.answered {
		q.step(o)
	}
	if o.err != nil {
		q.fail(o.groups, o.err)
	}
	q.backoff.reset()
	q.head, q.scripts, q.ctx = q.head+1, q.scripts-min(o.call.script, 1), nil
	return o
}

// step makes one attempt at the ops from head on, or prepares the next attempt.
func (q *queue) step(head *op) {
	x := q.x
	switch {
	case (q.failed == commands.AllGroups || q.failed&head.groups != 0) && head.has().partial == nil:
		head.fail(q.failure)
	case q.gone && !slices.ContainsFunc(q.ops[q.head:], func(o op) bool { return !o.answered && o.writes() }):
		head.fail(x.node.Unavailable)
	case q.parts && head.last().refusal.IsError():
		head.answer(head.stop.refusal)
	case head.last().waits:
		q.retry(head)
	case head.route == acrossGroups && !x.node.Transactions.Enabled():
		if err := x.backend.awaitVersion(); err != nil {
			head.fail(err)
		}
		q.reroute()
	default:
		q.prepare()
		if !q.parts {
			x.turn.PassWhenQueued(q.ops[len(q.ops)-1].number, q.plan.lastProposals())
		}
		x.run(q)
		q.backoff.leave()
	}
}

// prepare plans the next attempt.
func (q *queue) prepare() {
	x, ops := q.x, q.ops[q.head:]
	m := mode{failed: q.failed}
	if len(ops) > 1 && !q.parts && !x.router.Sole {
		m.ordered, m.shares = x.keepsOrder(), x.sharing()
	}
	q.plan.make(ops, m)
	if q.plan.runner == orderedReads && !x.markReplicas(&q.plan) {
		q.plan.whole(remoteReads, ops[:q.plan.covered])
	}
	if q.ctx == nil {
		q.ctx = x.requestContext()
	}
	for i := range q.plan.segments {
		q.plan.segments[i].queue, q.plan.segments[i].ctx = q, q.ctx
	}
}

// retry waits until the head op may run again, and routes all ops by the newest layout.
func (q *queue) retry(head *op) {
	x, last := q.x, head.stop
	if err := q.backoff.await(x, head.group(), last.refusal); err != nil {
		head.fail(err)
		return
	}
	head.stop, q.ctx = &stop{alone: true, deferrals: last.deferrals, window: last.window}, nil
	failure, spans := commands.SpansFailure(last.refusal)
	switch {
	case spans && x.mayCrossWith(head):
		head.extras = new(*head.has())
		head.extras.spans, head.stop = true, nil
	case spans:
		x.reject(head, failure)
	}
	q.reroute()
}

// reroute routes the ops that have no answer by one layout, so that those on a slot keep their order.
func (q *queue) reroute() {
	for i := q.head; i < len(q.ops); i++ {
		o := &q.ops[i]
		if o.answered || q.parts {
			continue
		}
		if o.last().waits {
			o.stop = nil
		}
		if !q.x.route(o) {
			q.x.reject(o, crossSlot)
		}
	}
}

// fail records that groups have failed, and so have all that lack a leader. On an ordered connection nothing more runs.
func (q *queue) fail(groups commands.GroupSet, err error) {
	if q.x.node.failures().Unknown(err) {
		err = q.x.node.Unavailable // the later ops have not run
	}
	if !q.parts && q.x.keepsOrder() {
		groups = commands.AllGroups
	}
	for group := range q.x.router.Owned {
		if !q.x.node.Replication.HasLeader(group) {
			groups |= 1 << group
		}
	}
	q.failure, q.failed = cmp.Or(q.failure, err), q.failed|groups
}

// replyTo returns what a client is told about an op that has been answered.
func (q *queue) replyTo(o *op) resp.Reply {
	if o.err != nil {
		return q.x.node.failures().Reply(o.err, o.writes())
	}
	return o.reply()
}

// reset empties the queue and drops its references. The outage stays.
func (q *queue) reset() {
	clear(q.ops)
	q.plan.reset()
	q.ops, q.head, q.scripts = trimmed(q.ops), 0, 0
}

// trimmed empties a list, and frees it if it is large.
func trimmed[T any](list []T) []T {
	if cap(list) > keepOps {
		return nil
	}
	return list[:0]
}
