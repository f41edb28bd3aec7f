package session

import (
	"math"

	"coordd/commands"
	"coordd/commands/session/internal/fanout"
	"coordd/commands/trait"
	"coordd/resp"
)

// scatter answers an op of which each group has a part, or adjacent acknowledgements.
func (x *executor) scatter(s *segment) {
	o := s.ops[0]
	parts := newParts(s.queue, o)
	defer parts.end()
	switch {
	case o.has().acknowledges:
		parts.acknowledge(s.ops)
	case o.spec.Is(trait.ReadsSubscribers) && x.client.Scope() != nil:
		o.answer(x.node.PubSub.LocalReply(o.spec, o.args))
	default:
		o.answer(x.fanout.Run(parts, o.spec, o.args, o.has().partial))
	}
}

// parts runs the parts of one command through a queue of their own. It implements fanout.Sender.
type parts struct {
	queue
	parent    *queue
	of        *op
	wait      backoff
	confirmed map[int]*stop // by group: each replica is confirmed only once for a layout
}

var derived = extras{derived: true}

func newParts(parent *queue, of *op) *parts {
	return &parts{queue: queue{x: parent.x, parts: true, outage: parent.outage}, parent: parent, of: of, confirmed: map[int]*stop{}}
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
		results[i], p.of.held = fanout.Result{Reply: o.reply(), Err: o.err}, p.of.held+o.held
	}
	for _, s := range p.plan.segments {
		if s.confirmed {
			p.confirmed[s.group] = &stop{through: math.MaxUint64, now: s.now}
		}
	}
	p.reset()
	p.wait.leave()
	return results
}

func (p *parts) addPart(of *op, c fanout.Call) *op {
	o := p.add()
	*o = op{number: of.number, spec: of.spec, args: of.args, rules: of.rules, once: of.once, extras: &derived}
	o.groups, o.call = 1<<c.Group, newCall(c.Spec, c.Args)
	return o
}

// Await implements fanout.Sender.
func (p *parts) Await(group int, refusal resp.Reply) error {
	clear(p.confirmed)
	err := p.wait.await(p.x, group, refusal)
	if err != nil {
		p.fail(1<<group, err)
	}
	return err
}

// AsUser implements fanout.Sender.
func (p *parts) AsUser(spec *commands.Spec, args []string) (*commands.Spec, []string) {
	p.of.rules = p.x.client.Judge()
	return p.x.wrap(p.of, spec, args, true)
}

// end passes an outage on, and has the later ops follow the layout that the parts have found.
func (p *parts) end() {
	if !p.wait.since.IsZero() {
		p.parent.reroute()
	}
	p.wait.reset()
	if p.failure != nil && !p.of.spec.Is(trait.BestEffort) {
		p.parent.fail(p.failed, p.failure)
	}
}

// acknowledge sends each group the acknowledgements of ONCE. A group that misses one because its slots are
// moving keeps the records until they expire.
func (p *parts) acknowledge(ops []*op) {
	spec, args := refusalCommand(p.x.node.Table, commands.StaleOnce)
	for _, o := range ops {
		o.answer(resp.Error(commands.StaleOnce))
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
