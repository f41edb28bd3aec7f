package crossgroup

import (
	"context"
	"slices"
	"sync"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	crossgroupstate "coordd/commands/state/crossgroup"
	"coordd/frontend/shard"
	"coordd/internal/submit"
	"coordd/resp"
)

const (
	maxBatchCommands = 2048
	// maxBatchWait is how long a batch keeps the next one from starting.
	maxBatchWait = 100 * time.Millisecond
	// maxReserveWait is how long a slow group delays the pipelines of a batch that do not use it.
	maxReserveWait = 250 * time.Millisecond
)

// batch is the builder for pipelines whose commands each run in their own group. It never waits for
// a key: a pipeline ends before its first command that did not get all of its keys.
type batch struct {
	*transaction
	decider int
	members []*batchMember
	shares  []*batchShare // by group; nil if it is not used

	mu sync.Mutex // guards the members' replies and missing, and the shares' replies
}

// batchMember is a pipeline in a batch.
type batchMember struct {
	*member
	n       int           // of its commands that will run
	at      []int         // the position of each in the replies of its group
	missing core.GroupSet // have not replied yet
}

// batchShare is one group's part of a batch.
type batchShare struct {
	crossgroupstate.Reservation
	group                    int
	keyOwners, requestOwners []owner
	part                     []string
	calls                    int
	replies                  []resp.Reply
}

// owner is the command that needs a key.
type owner struct {
	member *batchMember
	index  int
}

func (o owner) refuse() { o.member.n = min(o.member.n, o.index) }

// runBatches is the function of a combiner. It divides pipelines by their deciders. Keys stay held while their decider is down, so a pipeline only
// gets a decider that it needs anyway. If that leaves out few, they wait for the next batch.
func (c *Coordinator) runBatches(all []*member) (again []*member) {
	decider, taken, again := mostUsedGroup(all)
	if len(again) <= len(taken) {
		c.runBatch(decider, taken)
		return again
	}
	others := make(chan []*member)
	go func() { others <- c.runBatches(again) }()
	c.runBatch(decider, taken)
	return <-others
}

// mostUsedGroup chooses among the groups of the first pipeline.
func mostUsedGroup(all []*member) (group int, users, others []*member) {
	most := 0
	for g := range members(all[0].groups) {
		n := 0
		for _, p := range all {
			n += int(p.groups >> g & 1)
		}
		if n > most {
			group, most = g, n
		}
	}
	for _, p := range all {
		if p.groups.Has(group) {
			users = append(users, p)
		} else {
			others = append(others, p)
		}
	}
	return group, users, others
}

func (c *Coordinator) runBatch(decider int, all []*member) {
	t, ctx, cancel := c.share(all)
	defer cancel()
	b := &batch{transaction: t, decider: decider}
	t.NoWait = true
	for _, m := range all {
		b.members = append(b.members, &batchMember{member: m})
	}
	_, err := t.run(ctx, b.build)
	for _, m := range b.members {
		switch {
		case m.at != nil && m.missing == 0:
		case c.changedNothing(err):
			m.end(nil, nil)
		default:
			m.end(make([]resp.Reply, m.n), errUnknown)
		}
	}
}

func (b *batch) build(ctx context.Context) (d draft, err error) {
	if _, err = b.begin(1<<b.decider, b.decider); err != nil {
		return d, err
	}
	b.plan()
	b.reserve(ctx)
	b.dropIdle()
	if len(b.members) > 0 {
		d = draft{outcome: b.pack(), decider: &share{group: b.decider}, how: crossgroupstate.Entered}
	}
	return d, nil
}

// plan lists the keys that each group is asked for.
func (b *batch) plan() {
	b.shares = make([]*batchShare, b.cfg.Cluster.Map().Groups)
	b.share(b.decider)
	size := &sizeEstimate{written: make(map[string]int, min(len(b.members)*len(b.members[0].keys), manyKeys)), room: crossgroupstate.MaxBatchData(b.cfg.Budget())}
	for _, m := range b.members {
		for m.n, m.at, m.missing = 0, nil, 0; m.n < len(m.calls) && size.admits(m.calls[m.n].inner); m.n++ {
			b.share(m.Commands[m.n].Group).add(owner{m, m.n})
		}
	}
}

func (b *batch) share(group int) *batchShare {
	if b.shares[group] == nil {
		b.shares[group] = &batchShare{group: group, Reservation: crossgroupstate.Reservation{Terms: b.current.terms}}
	}
	return b.shares[group]
}

func (s *batchShare) add(o owner) {
	call := &o.member.calls[o.index]
	if call.once != "" {
		s.Requests, s.requestOwners = append(s.Requests, commands.DecodeOnce(call.once).ID()), append(s.requestOwners, o)
	}
	for i := range call.inner {
		c := &call.inner[i]
		for _, at := range c.keys {
			if reads, whole := c.reads(); reads {
				s.Uses = append(s.Uses, crossgroupstate.Use{DB: c.DB, Key: len(s.Keys), Whole: whole})
			}
			s.Keys, s.keyOwners = append(s.Keys, c.args[at]), append(s.keyOwners, o)
		}
	}
}

// reserve holds the keys that are free, and shortens the pipelines that need others.
func (b *batch) reserve(ctx context.Context) {
	if slices.ContainsFunc(b.members, func(m *batchMember) bool { return m.groups != b.members[0].groups }) {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, maxReserveWait)
		defer cancel()
	}
	shares := slices.DeleteFunc(slices.Clone(b.shares), func(s *batchShare) bool { return s == nil })
	results, errs := inParallel(shares, func(s *batchShare) (resp.Reply, error) {
		b.current.setEntered(func(set core.GroupSet) core.GroupSet { return set | 1<<s.group })
		return b.send(ctx, s.group, crossgroupstate.Reserve(&s.Reservation))
	})
	for i, s := range shares {
		owners := append(s.keyOwners, s.requestOwners...)
		refused, reserved := crossgroupstate.ParseRefused(results[i])
		for _, at := range refused {
			owners[at].refuse()
		}
		if reserved {
			continue
		}
		b.shares[s.group] = nil
		b.current.setEntered(func(set core.GroupSet) core.GroupSet { return set &^ (1 << s.group) })
		if errs[i] != nil {
			b.post(s.group, dropCommand(s.ID), submit.Options{})
		}
	}
}

// dropIdle ends the pipelines of which no command can run.
func (b *batch) dropIdle() {
	b.members = slices.DeleteFunc(b.members, func(m *batchMember) bool {
		if at := slices.IndexFunc(m.Commands[:m.n], func(c Command) bool { return b.shares[c.Group] == nil }); at >= 0 {
			m.n = at
		}
		if m.n == 0 || b.shares[b.decider] == nil {
			m.end(nil, nil)
			return true
		}
		return false
	})
}

// pack makes the outcome of the commands that have their keys.
func (b *batch) pack() *outcome {
	o, encoded := &outcome{applied: b.applied}, make([][]byte, len(b.shares))
	for _, m := range b.members {
		var steps *shard.MessageSteps
		if m.at = make([]int, m.n); m.Messages != nil {
			steps = m.Messages()
			o.messages = append(o.messages, steps)
		}
		for i, c := range m.Commands[:m.n] {
			if steps != nil && (m.Events || mayPublish(b.table, c.Args)) {
				c.Args = steps.Tag(c.Group, c.Args)
			}
			encoded[c.Group] = core.EncodeCommand(encoded[c.Group], c.DB, c.Args)
			m.at[i], m.missing = b.shares[c.Group].calls, m.missing|1<<c.Group
			b.shares[c.Group].calls++
		}
		for group := range members(m.missing) {
			b.shares[group].part, encoded[group] = append(b.shares[group].part, string(encoded[group])), encoded[group][:0]
		}
	}
	for _, s := range b.shares {
		if s != nil {
			o.Parts = append(o.Parts, crossgroupstate.Part{Group: s.group, Command: crossgroupstate.Pipelines(s.part)})
		}
	}
	return o
}

// applied ends the pipelines for which this group was the last, so that none waits for a group that it does not use.
func (b *batch) applied(group int, replies []resp.Reply) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(replies) != b.shares[group].calls {
		return
	}
	b.shares[group].replies = replies
	for _, m := range b.members {
		if m.missing == 1<<group {
			own := make([]resp.Reply, m.n)
			m.groups = 0
			for i, c := range m.Commands[:m.n] {
				own[i], m.groups = b.shares[c.Group].replies[m.at[i]], m.groups|1<<c.Group
			}
			m.end(own, nil)
		}
		m.missing &^= 1 << group
	}
}
