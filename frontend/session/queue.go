package session

import (
	"context"
	"slices"

	"coordd/commands"
	"coordd/commands/core"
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
	sizes   valueSizes      // kept while each plan needs them; may be nil
	ctx     context.Context // of the attempts since the last reply or backoff; may be nil
	backoff backoff
	outage  *outage
}

// begin prepares an empty queue for the commands of a connection.
func (q *queue) begin(x *executor) {
	q.x, q.outage = x, &x.outage
	q.gone, q.ctx = false, nil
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
		q.fail(o.groups, o.err, !o.writes())
	}
	q.backoff.reset()
	q.ctx = nil
	q.head++
	if o.call.script > 0 {
		q.scripts--
	}
	return o
}

// step makes one attempt at the ops from head on, or prepares the next attempt.
func (q *queue) step(head *op) {
	x := q.x
	switch {
	case q.outage.covers(head.groups):
		head.fail(q.outage.err)
	case q.gone && !q.hasWritesLeft():
		head.fail(x.node.Unavailable)
	case q.parts && head.lastStop().refused():
		head.answer(head.stop.reply)
	case head.lastStop().waits():
		q.retry(head)
	default:
		q.prepare()
		if !q.parts {
			x.turn.PassWhenQueued(q.ops[len(q.ops)-1].number, q.plan.lastProposals())
		}
		x.run(&q.plan)
		q.record()
		q.backoff.leave()
	}
}

func (q *queue) hasWritesLeft() bool {
	return slices.ContainsFunc(q.ops[q.head:], func(o op) bool { return !o.answered && o.writes() })
}

// record takes the outcomes of the plan's segments. Except after a scatter, it does not block.
func (q *queue) record() {
	for i := range q.plan.segments {
		s := &q.plan.segments[i]
		for _, o := range s.ops[:s.outcome.answered] {
			o.answered = true
		}
		for _, stopped := range s.outcome.stops {
			for _, o := range s.ops[stopped.from:stopped.to] {
				q.recordStop(o, stopped.stop)
			}
		}
		if s.outcome.waited {
			q.backoff.reset()
		}
		q.recordParts(&s.outcome, s.ops[0].spec.Flags&core.Read != 0)
	}
	if q.plan.runner == orderedReads {
		q.dropUnorderedReads()
	}
}

func (q *queue) recordStop(o *op, why *stop) {
	o.answered, o.stop = false, why
	switch why.reason {
	case tooSlow:
		o.slow = true
	case denied:
		o.answer(why.reply)
	case rejected:
		q.reject(o, why.reply.Str)
	case failed:
		o.fail(why.err)
	}
}

// recordParts takes what the parts of a command have found out about the cluster.
func (q *queue) recordParts(found *outcome, isRead bool) {
	if found.rerouted {
		q.reroute()
	}
	if found.outage != nil {
		q.fail(found.outage.groups, found.outage.err, isRead)
	}
}

// reject answers an op with an error. Under ONCE that goes through the log, because an earlier attempt may have run.
func (q *queue) reject(o *op, text string) {
	if o.once == nil {
		o.answer(resp.Error(text))
		return
	}
	o.call, o.stop = newCall(refusalCommand(q.x.node.Table, text)), nil
	q.x.route(o)
}

// prepare plans the next attempt.
func (q *queue) prepare() {
	x, ops := q.x, q.ops[q.head:]
	m := mode{failed: q.outage.groups}
	if len(ops) > 1 && !q.parts && !x.router.Sole {
		m.ordered, m.shares = x.keepsOrder(), x.sharing()
	}
	q.plan.make(ops, m)
	if q.plan.needsSizes() {
		shared := ops[:q.plan.covered]
		if q.sizes == nil {
			q.sizes = valueSizes{}
		}
		q.sizes.measure(x, shared)
		q.plan.make(shared[:q.sizes.admit(shared)], m)
		q.plan.complete = false
	} else {
		q.sizes = nil // it would miss the writes of this plan
	}
	if q.plan.runner == orderedReads && !x.markReplicas(&q.plan) {
		q.plan.whole(remoteReads, ops[:q.plan.covered])
	}
	if q.ctx == nil {
		q.ctx = x.requestContext()
	}
	for i := range q.plan.segments {
		s := &q.plan.segments[i]
		s.queue, s.ctx = q, q.ctx
		s.noOps = s.writes && q.plan.runner == byGroup && x.backend.noOps.expects(x, s)
	}
}

// retry waits until the head op may run again, and routes all ops by the newest layout.
func (q *queue) retry(head *op) {
	x, last := q.x, head.stop
	if err := q.backoff.await(x, head.group(), last); err != nil {
		head.fail(err)
		return
	}
	q.ctx = nil
	switch {
	case last.reason != spans:
		head.stop = &stop{reason: mustRunAlone, deferrals: last.deferrals, window: last.window}
	case x.mayCrossWith(head):
		head.extras = new(*head.extra())
		head.extras.spans = true
		head.stop = nil
	default:
		text, _ := commands.SpansFailure(last.reply)
		q.reject(head, text)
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
		if o.lastStop().waits() {
			o.stop = nil
		}
		if !q.x.route(o) {
			q.reject(o, crossSlot)
		}
	}
}

// fail records that a command has failed in some groups.
func (q *queue) fail(groups core.GroupSet, err error, isRead bool) {
	if q.x.node.failures().Unknown(err) {
		err = q.x.node.Unavailable // the later ops have not run
	}
	if q.parts {
		q.outage.add(groups|q.x.node.leaderless(q.x.router.Layout), err)
	} else {
		q.outage.add(q.x.stoppedByFailure(groups, isRead), err)
	}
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
	q.sizes = nil
	q.ops, q.head, q.scripts = trimmed(q.ops), 0, 0
}

// freeLists drops the capacity that an empty queue has beyond one op.
func (q *queue) freeLists() {
	if cap(q.ops) > 1 {
		q.ops, q.plan = nil, plan{}
	}
}

// trimmed empties a list, and frees it if it is large.
func trimmed[T any](list []T) []T {
	if cap(list) > keepOps {
		return nil
	}
	return list[:0]
}
