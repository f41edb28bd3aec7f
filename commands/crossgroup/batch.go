package crossgroup

import (
	"context"
	"slices"
	"sync"
	"time"

	"coordd/commands"
	"coordd/commands/shard"
	"coordd/resp"
)

const (
	maxBatchCommands = 2048
	// batchRetries is how often a pipeline whose first key was taken tries the next batch.
	batchRetries = 2
	// maxReserveWait is how long a slow group delays the pipelines of a batch that do not use it.
	maxReserveWait = 250 * time.Millisecond
)

// batch is one transaction for pipelines whose commands each run in their own group. It never waits for
// a key: a pipeline ends before its first command that did not get all of its keys.
type batch struct {
	*attempt
	members []*batchMember
	shares  []*batchShare // by group; nil if it is not used

	mu sync.Mutex // guards the members' replies and missing, and the shares' replies
}

// batchMember is a pipeline in a batch.
type batchMember struct {
	*pipeline
	n       int               // of its commands that will run
	at      []int             // the position of each in the replies of its group
	missing commands.GroupSet // have not replied yet
}

// batchShare is one group's part of a batch.
type batchShare struct {
	reservation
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

// runInTurn is the function of a combiner.
func (c *Coordinator) runInTurn(all []*pipeline) (again []*pipeline) {
	defer c.gate.enter(c).Leave()
	return c.runBatches(all)
}

// runBatches divides pipelines by their deciders. Keys stay held while their decider is down, so a pipeline only
// gets a decider that it needs anyway. If that leaves out few, they wait for the next batch.
func (c *Coordinator) runBatches(all []*pipeline) (again []*pipeline) {
	decider, taken, again := mostUsedGroup(all)
	if len(again) <= len(taken) {
		return append(c.runBatch(decider, taken), again...)
	}
	others := make(chan []*pipeline)
	go func() { others <- c.runBatches(again) }()
	return append(c.runBatch(decider, taken), <-others...)
}

// mostUsedGroup chooses among the groups of the first pipeline.
func mostUsedGroup(all []*pipeline) (group int, users, others []*pipeline) {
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

func (c *Coordinator) runBatch(decider int, all []*pipeline) (again []*pipeline) {
	b := &batch{attempt: c.begin(decider, all[0].since), shares: make([]*batchShare, c.cfg.Cluster.Map().Groups)}
	b.terms.V4 = true
	defer c.end(b.attempt)
	b.plan(all)
	planned := b.commands()
	b.reserve()
	c.gate.note(b.commands(), planned)
	if again = b.dropIdle(); len(b.members) == 0 {
		return again
	}
	o := b.outcome()
	_, err := b.commit(context.Background(), &share{group: decider}, entered, o)
	for _, m := range b.members {
		switch {
		case m.missing == 0:
		case err == errAgain && m.ctx.Err() == nil:
			again = append(again, m.pipeline)
		case c.changedNothing(err):
			m.end(nil, nil)
		default:
			m.end(make([]resp.Reply, m.n), errUnknown)
		}
	}
	return again
}

func (b *batch) commands() (n int) {
	for _, m := range b.members {
		n += m.n
	}
	return n
}

// plan lists the keys that each group is asked for.
func (b *batch) plan(all []*pipeline) {
	var led commands.GroupSet
	for group := range b.shares {
		if b.cfg.HasLeader(group) {
			led |= 1 << group
		}
	}
	size := newSizeEstimate(all, b.cfg.Budget())
	for _, p := range all {
		m := &batchMember{pipeline: p}
		for ; p.groups&^led == 0 && m.n < len(p.calls) && size.admits(p.calls[m.n].inner); m.n++ {
			b.share(p.Commands[m.n].Group).add(owner{m, m.n})
		}
		if m.n > 0 {
			b.share(b.terms.Decider)
			b.members = append(b.members, m)
		} else {
			m.end(nil, nil)
		}
	}
}

func (b *batch) share(group int) *batchShare {
	if b.shares[group] == nil {
		b.shares[group] = &batchShare{group: group, reservation: reservation{terms: b.terms}}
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
				s.Uses = append(s.Uses, use{c.DB, len(s.Keys), whole})
			}
			s.Keys, s.keyOwners = append(s.Keys, c.args[at]), append(s.keyOwners, o)
		}
	}
}

// reserve holds the keys that are free, and shortens the pipelines that need others.
func (b *batch) reserve() {
	timeout := b.cfg.RequestTimeout
	if slices.ContainsFunc(b.members, func(m *batchMember) bool { return m.groups != b.members[0].groups }) {
		timeout = maxReserveWait
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	shares := slices.DeleteFunc(slices.Clone(b.shares), func(s *batchShare) bool { return s == nil })
	refused, errs := inParallel(shares, func(s *batchShare) (resp.Reply, error) {
		b.setEntered(func(set commands.GroupSet) commands.GroupSet { return set | 1<<s.group })
		return b.send(ctx, s.group, reserveName, encode(&s.reservation))
	})
	for i, s := range shares {
		owners := append(s.keyOwners, s.requestOwners...)
		for _, at := range refused[i].Elems {
			owners[at.Int].refuse()
		}
		if refused[i].Kind == resp.ArrayKind {
			continue
		}
		b.shares[s.group] = nil
		b.setEntered(func(set commands.GroupSet) commands.GroupSet { return set &^ (1 << s.group) })
		if errs[i] != nil {
			b.post(s.group, dropCommand(b.terms.ID), false)
		}
	}
}

// dropIdle removes the pipelines of which no command can run, and returns those that try again.
func (b *batch) dropIdle() (again []*pipeline) {
	b.members = slices.DeleteFunc(b.members, func(m *batchMember) bool {
		if m.n == 0 && m.retries < batchRetries && time.Since(m.since) < maxLocalWait {
			m.retries, again = m.retries+1, append(again, m.pipeline)
			return true
		}
		if at := slices.IndexFunc(m.Commands[:m.n], func(c Command) bool { return b.shares[c.Group] == nil }); at >= 0 {
			m.n = at
		}
		if m.n == 0 || b.shares[b.terms.Decider] == nil {
			m.end(nil, nil)
			return true
		}
		return false
	})
	return again
}

// outcome packs the commands that have their keys.
func (b *batch) outcome() *outcome {
	o, encoded := &outcome{applied: b.applied}, make([][]byte, len(b.shares))
	for _, m := range b.members {
		var steps *shard.MessageSteps
		if m.at = make([]int, m.n); m.Messages != nil {
			steps = m.Messages()
			o.messages = append(o.messages, steps)
		}
		for i, c := range m.Commands[:m.n] {
			if steps != nil && (m.Events || mayPublish(b.cfg.Table(), c.Args)) {
				c.Args = steps.Tag(c.Group, c.Args)
			}
			encoded[c.Group] = commands.EncodeCommand(encoded[c.Group], c.DB, c.Args)
			m.at[i], m.missing = b.shares[c.Group].calls, m.missing|1<<c.Group
			b.shares[c.Group].calls++
		}
		for group := range members(m.missing) {
			b.shares[group].part, encoded[group] = append(b.shares[group].part, string(encoded[group])), encoded[group][:0]
		}
	}
	for _, s := range b.shares {
		if s != nil {
			o.Parts = append(o.Parts, part{s.group, append([]string{pipelinesName}, s.part...)})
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
