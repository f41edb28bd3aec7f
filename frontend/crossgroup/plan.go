package crossgroup

import (
	"slices"

	"coordd/commands"
	"coordd/commands/core"
	crossgroupstate "coordd/commands/state/crossgroup"
	"coordd/commands/trait"
	"coordd/frontend/shard"
	"coordd/ring"
	"coordd/store"
)

// plan is what one attempt at a transaction asks of each group, under one slot map.
type plan struct {
	table *commands.Table
	slots *shard.Map
	home  int // runs the calls without keys

	groupPerSlot bool          // overrides slots, for MayRefuse
	shortage     core.Shortage // of the whole transaction

	shares  []*share        // in ascending order of their groups
	claimed map[string]bool // by key: whether an earlier call may write it
	flushed bool            // an earlier call may write every key
	lists   bool            // a call lists or counts all keys
	pending []pendingCall
	calls   []crossgroupstate.Ref // of all shares, in the order of the transaction
}

// share is one group's part of a plan.
type share struct {
	group int
	crossgroupstate.Claim
	used  []store.DBKey // its keys with their databases
	calls []commands.Call

	// When its keys' versions were taken.
	flushes uint64
	names   string // crossgroupstate.NamesVersion, if the plan lists keys
}

// pendingCall adds the parts of a call once its probes are answered. It returns false if the
// transaction must be evaluated after all.
type pendingCall func(probed crossgroupstate.Replies) (crossgroupstate.Merge, bool)

// command is a call of the transaction.
type command struct {
	commands.Call // with its wrappers
	spec          *core.Spec
	args          []string // without them
	keys          []int    // positions in args
}

func (p *plan) groupOf(key string) int {
	if p.groupPerSlot {
		return int(ring.SlotOf(key))
	}
	return p.slots.Owner(ring.SlotOf(key))
}

func (p *plan) share(group int) *share {
	at, found := slices.BinarySearchFunc(p.shares, group, func(s *share, g int) int { return s.group - g })
	if !found {
		p.shares = slices.Insert(p.shares, at, &share{group: group})
	}
	return p.shares[at]
}

func (p *plan) hold(db int, key string) *share {
	s := p.share(p.groupOf(key))
	if _, claimed := p.claimed[key]; !claimed {
		p.claimed[key], s.Keys = false, append(s.Keys, key)
	}
	s.used = append(s.used, store.DBKey{DB: db, Key: key})
	return s
}

func (s *share) probe(db int, args ...string) crossgroupstate.Ref {
	s.Probes = append(s.Probes, commands.Call{DB: db, Args: args})
	return crossgroupstate.Ref{Group: s.group, Call: len(s.Probes) - 1}
}

func (p *plan) add(s *share, db int, args ...string) crossgroupstate.Ref {
	r := crossgroupstate.Ref{Group: s.group, Call: len(s.calls)}
	s.calls, p.calls = append(s.calls, commands.Call{DB: db, Args: args}), append(p.calls, r)
	return r
}

func (p *plan) dropCalls() {
	p.calls = nil
	for _, s := range p.shares {
		s.calls = nil
	}
}

// orderMessages tags the calls that may cause messages, which with events is all of them.
func (p *plan) orderMessages(steps *shard.MessageSteps, events bool) {
	for _, r := range p.calls {
		call := &p.share(r.Group).calls[r.Call]
		if events || mayPublish(p.table, call.Args) {
			call.Args = steps.Tag(r.Group, call.Args)
		}
	}
}

func mayPublish(table *commands.Table, args []string) bool {
	for _, r := range commands.Requests(0, args) {
		if spec := table.Lookup(r.Inner[0]); spec != nil && spec.Is(trait.MayPublish) {
			return true
		}
	}
	return false
}

// manyKeys is the number of keys from which a transaction holds whole groups.
const manyKeys = 4096

// escalate makes a plan with many keys hold their groups, which takes no queue for each. Only keys that
// are probed or watched must also be kept from expiring.
func (p *plan) escalate() {
	if len(p.claimed) <= manyKeys {
		return
	}
	for _, s := range p.shares {
		if s.All = true; len(s.Probes)+len(s.Watched) == 0 {
			s.Keys = nil
			s.probe(0, crossgroupstate.OnSlots(p.slots.Ring.SlotsOf(s.group+1).String())...)
		}
	}
}

func (p *plan) hasProbes() bool {
	return slices.ContainsFunc(p.shares, func(s *share) bool { return len(s.Probes) > 0 })
}

// decider returns the last group, so that it can hold its keys as it decides.
func (p *plan) decider() int { return p.shares[len(p.shares)-1].group }

func (p *plan) groups() (set core.GroupSet) {
	for _, s := range p.shares {
		set |= 1 << s.group
	}
	return set
}

// parse returns a command whose spec is nil if it is internal.
func parse(table *commands.Table, call commands.Call) command {
	c := command{Call: call, args: commands.DecodeRequest(call.Args).Command}
	if c.spec, _ = table.Resolve(c.args); c.spec != nil {
		for at := range c.spec.Keys.In(c.args) {
			c.keys = append(c.keys, at)
		}
	}
	return c
}

// split plans calls such that no value leaves its group, and reports whether that is possible.
func (p *plan) split(calls []commands.Call) bool {
	for _, call := range calls {
		c := parse(p.table, call)
		for _, at := range c.keys {
			p.hold(c.DB, c.args[at])
		}
		pending := p.splitCommand(c)
		if pending == nil {
			return false
		}
		p.pending = append(p.pending, pending)
		p.noteWrites(c)
	}
	return true
}

// splitCommand returns nil if a command must be evaluated.
func (p *plan) splitCommand(c command) pendingCall {
	switch {
	case c.spec == nil:
	case p.table.RunsProgram(c.spec, c.args) || len(commands.SortPatterns(c.spec, c.args)) > 0:
		return nil // it may reach any key
	case c.spec.Is(trait.Scan):
		return nil // no crossgroupstate.Merge joins its pages
	case c.spec.Flags&core.AllShards != 0:
		return p.splitBySlots(c)
	}
	group := p.home
	for i, at := range c.keys {
		if g := p.groupOf(c.args[at]); i == 0 {
			group = g
		} else if g != group {
			return p.splitByRule(c)
		}
	}
	s := p.share(group)
	return func(crossgroupstate.Replies) (crossgroupstate.Merge, bool) {
		return crossgroupstate.Merge{Kind: crossgroupstate.First, Of: []crossgroupstate.Ref{p.add(s, c.DB, c.Args...)}}, true
	}
}

func (p *plan) noteWrites(c command) {
	if c.spec == nil || c.spec.Flags&core.Write == 0 || c.spec.Flags&core.NotKeys != 0 {
		return
	}
	p.flushed = p.flushed || commands.ReplacesKeyspace(c.spec)
	for i, at := range c.keys {
		if i > 0 || !c.spec.Is(trait.Fence) { // FENCE only reads its lock
			p.claimed[c.args[at]] = true
		}
	}
}

// mayProbe reports whether a call will find a key as it was held.
func (p *plan) mayProbe(key string) bool { return !p.flushed && !p.claimed[key] }

// holdKeyspace makes a plan hold every group that has slots, and returns those.
func (p *plan) holdKeyspace() (texts map[*share]string) {
	texts = map[*share]string{}
	for group := range p.slots.Groups {
		if set := p.slots.Ring.SlotsOf(group + 1); set.Len() > 0 {
			s := p.share(group)
			if texts[s] = set.String(); !s.All {
				s.All = true
				s.probe(0, crossgroupstate.OnSlots(texts[s])...)
			}
		}
	}
	return texts
}

// splitBySlots plans a command on the whole keyspace.
func (p *plan) splitBySlots(c command) pendingCall {
	texts := p.holdKeyspace()
	p.lists = p.lists || c.spec.Is(trait.ListsKeys)
	m := crossgroupstate.Merge{Kind: crossgroupstate.Concatenation}
	switch flags := c.spec.Flags; {
	case flags&core.AggSum != 0:
		m.Kind = crossgroupstate.Sum
	case flags&core.AggLogicalAnd != 0: // a script that one group has is copied to the others
		m.Kind = crossgroupstate.Disjunction
	case flags&core.AllSucceeded != 0, c.spec.Is(trait.RandomKey):
		m.Kind = crossgroupstate.First
	}
	return func(crossgroupstate.Replies) (crossgroupstate.Merge, bool) {
		for _, s := range p.shares {
			if text, active := texts[s]; active {
				m.Of = append(m.Of, p.add(s, c.DB, crossgroupstate.OnSlots(text, c.args...)...))
			}
		}
		return m, true
	}
}

// merges adds the calls of a split plan to its shares.
func (p *plan) merges(probed crossgroupstate.Replies) (all []crossgroupstate.Merge, ok bool) {
	all = make([]crossgroupstate.Merge, len(p.pending))
	for i, pending := range p.pending {
		if all[i], ok = pending(probed); !ok {
			return nil, false
		}
	}
	return all, true
}
