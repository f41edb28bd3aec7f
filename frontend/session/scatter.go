package session

import (
	"math"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/frontend/session/internal/failure"
	"coordd/frontend/session/internal/fanout"
	"coordd/resp"
)

// scatter answers an op of which each group has a part, or several for which scattersWith holds.
func (x *executor) scatter(s *segment) outcome {
	o, answered := s.ops[0], 1
	parts := newParts(s.queue, o)
	defer parts.wait.reset()
	switch {
	case o.extra().acknowledges:
		parts.acknowledge(s.ops)
		answered = len(s.ops)
	case o.spec.Is(trait.ReadsSubscribers) && x.client.Scope() != nil:
		o.view = x.node.PubSub.LocalReply(o.spec, o.args)
	case len(s.ops) > 1:
		answered = parts.runAll(s.ops)
	default:
		o.view = x.fanout.Run(parts, o.spec, o.args)
	}
	result := parts.findings()
	result.answered = answered
	lastReply := s.ops[answered-1].view
	if o.spec.Is(trait.BestEffort) && !failure.IsOutage(lastReply) {
		result.outage = nil
	}
	return result
}

// scattersWith reports whether a later op can share the log entries of o. Both must be safe to repeat.
func (o *op) scattersWith(later *op) bool {
	if o.extra().acknowledges {
		return later.extra().acknowledges
	}
	return o.spec.Is(trait.BestEffort) && later.spec == o.spec && later.route == scattered && later.rules == o.rules
}

// parts runs the parts of one command through a queue of their own. It implements fanout.Sender.
type parts struct {
	queue
	of        *op
	wait      backoff
	confirmed map[int]*stop // by group: each replica is confirmed only once for a layout
}

var derived = extras{derived: true}

func newParts(parent *queue, of *op) *parts {
	own := &outage{err: parent.outage.err, groups: parent.outage.groups}
	return &parts{queue: queue{x: parent.x, parts: true, outage: own}, of: of, confirmed: map[int]*stop{}}
}

// Send implements fanout.Sender.
func (p *parts) Send(calls ...fanout.Call) []fanout.Result {
	p.x.replies.Release(p.of.held) // of the last call
	p.of.held = 0
	for _, c := range calls {
		p.addPart(p.of, c).stop = p.confirmed[c.Group]
	}
	results := make([]fanout.Result, len(calls))
	for i := range results {
		o := p.next()
		results[i] = fanout.Result{Reply: o.reply(), Err: o.err}
		p.of.held += o.held
		p.x.span.groups |= o.groups
	}
	for _, s := range p.plan.segments {
		if s.outcome.local {
			p.confirmed[s.group] = &stop{confirmation: confirmation{through: math.MaxUint64, now: s.confirmation.now}}
		}
	}
	p.reset()
	p.wait.leave()
	return results
}

func (p *parts) addPart(of *op, c fanout.Call) *op {
	o := p.add()
	*o = of.part()
	o.extras = &derived
	o.groups, o.call = 1<<c.Group, newCall(c.Spec, c.Args)
	return o
}

// Await implements fanout.Sender.
func (p *parts) Await(group int, refusal resp.Reply) error {
	clear(p.confirmed)
	err := p.wait.await(p.x, group, refusedBy(refusal))
	if err != nil {
		p.fail(1<<group, err, false)
	}
	return err
}

// AsUser implements fanout.Sender.
func (p *parts) AsUser(spec *core.Spec, args []string) (*core.Spec, []string) {
	p.of.rules = p.x.client.Judge()
	return p.x.wrap(p.of, spec, args, true)
}

// findings returns what the later commands must know: a newer layout, or an outage.
func (p *parts) findings() outcome {
	found := outcome{rerouted: !p.wait.since.IsZero()}
	if p.outage.err != nil {
		found.outage = p.outage
	}
	return found
}

// runAll gives the first ops their results, and returns how many those are.
func (p *parts) runAll(ops []*op) int {
	calls := make([][]string, len(ops))
	for i, o := range ops {
		calls[i] = o.args
	}
	replies := p.x.fanout.RunAll(p, p.of.spec, calls)
	for i, reply := range replies {
		ops[i].view = reply
	}
	return len(replies)
}

// acknowledge sends each group the acknowledgements of ONCE. A group that misses one because its slots are
// moving keeps the records until they expire.
func (p *parts) acknowledge(ops []*op) {
	spec, args := refusalCommand(p.x.node.Table, commands.StaleOnce)
	for _, o := range ops {
		o.view = resp.Error(commands.StaleOnce)
		for group, owned := range p.x.router.Owned {
			for slot := range owned.Ranges() { // any of its slots will do
				part := p.addPart(o, fanout.Call{Group: group, Spec: spec, Args: args})
				part.once, part.extras = new(*o.once), o.extras
				part.once.Slot = slot
				break
			}
		}
	}
	for p.head < len(p.ops) {
		p.next()
	}
}
