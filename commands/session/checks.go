package session

import (
	"context"
	"errors"
	"slices"
	"time"

	"coordd/commands"
	"coordd/commands/session/internal/failure"
	"coordd/commands/session/internal/routing"
	"coordd/commands/session/internal/scripts"
	"coordd/commands/shard"
	"coordd/commands/trait"
	"coordd/internal/runaway"
	"coordd/resp"
	"coordd/store"
)

// Proposals of bulkBytes or more wait on their node while it has bulkInFlight bytes of them in
// a group's log. Small ones pass them, so they wait for two or three entries at most.
const (
	bulkBytes    = 64 << 10
	bulkInFlight = 2 * segmentBytes
)

// Replies to commands that were not executed.
const (
	noReplyMemory = "OOM large replies to other clients use all of 'request-max-memory'; this command was not run"
	scriptKilled  = "ERR Script killed by user with SCRIPT KILL or FUNCTION KILL before it started; nothing was changed"
	scriptsBusy   = "BUSY the script was held back behind others that exceeded script-max-steps or script-max-memory; nothing was changed"
)

// checks are the rules that every segment meets, whichever runner it has. Admission has seen each command once,
// but a queue can wait for long.
type checks struct {
	*executor
	*segment
}

// before runs the checks that precede a runner, and reports whether any ops are left for it. A check may
// wait, cut the segment, or answer its first op. after must follow in any case.
func (c checks) before() bool {
	for _, check := range [...]func(checks){
		checks.featureVersion, checks.leases, checks.eviction, checks.memory, checks.runaways,
		checks.replica, checks.storedScripts, checks.logCapacity, checks.permissions,
	} {
		if check(c); len(c.ops) == 0 {
			return false
		}
	}
	if c.ctx.Err() != nil && !c.confirmed {
		c.fail(c.node.Unavailable)
		return false
	}
	c.reads.Announce()
	return true
}

func (c checks) runner() runner    { return c.queue.plan.runner }
func (c checks) home() shard.Group { return c.router.Cluster.Group(c.group) }

// featureVersion waits until the node knows how to encode a write, and until the groups know the commands.
// They are raised one by one.
func (c checks) featureVersion() {
	if c.writes && !c.backend.knowsVersion() && c.mayWait() && c.backend.awaitVersion() != nil {
		c.fail(c.node.Unavailable)
		return
	}
	if c.early { // asking a stalled group would take too long; see accept
		return
	}
	newest := c.newest
	if (newest == nil || newest.FeatureVersion() < store.FeatureV3) && slices.ContainsFunc(c.ops, func(o *op) bool { return o.once != nil }) {
		newest = c.node.Table.Lookup("once")
	}
	for rest := c.groups; rest != 0 && newest != nil && len(c.ops) > 0; rest &= rest - 1 {
		g := c.router.Cluster.Group(routing.Lowest(rest))
		if raised := &c.backend.raised[routing.Lowest(rest)]; !raised.has(g, newest) && c.mayWait() && !raised.await(c.ctx, g, newest) {
			c.fail(c.node.Unavailable)
		}
	}
}

// leases confirms the leases of LEASE DO in their own groups.
func (c checks) leases() {
	for i := 0; i < len(c.ops) && c.traits&trait.LeaseDo != 0; i++ {
		o := c.ops[i]
		if o.leased || isRefusal(o.call.spec) || !c.needsLease(o.spec, o.args) {
			continue
		}
		refusal, err := c.confirmLease(o.rules, o.args)
		switch {
		case err == nil && !refusal.IsError():
			o.leased, c.ctx = true, c.requestContext()
			c.encode(o)
		case i > 0:
			c.cut(i)
		case err != nil:
			c.fail(c.node.Unavailable)
		default:
			c.reject(o, refusal.Str)
			c.cut(0)
		}
	}
}

// eviction applies backpressure to ops that may grow the data while eviction is behind. Large
// ones wait longer, because eviction queues behind such writes and a few would double the data.
func (c checks) eviction() {
	mayGrow := func(o *op) bool {
		return o.spec.Flags&commands.Internal != 0 || c.node.Table.RunsProgram(o.spec, o.args) || c.node.Table.Grows(o.spec, o.args)
	}
	e := c.node.Evictor
	if !c.writes || !e.Behind() || !slices.ContainsFunc(c.ops, mayGrow) || !c.mayWait() {
		return
	}
	began := time.Now()
	e.Throttle()
	for c.bytes >= bulkBytes && e.Behind() && time.Since(began) < c.node.RequestTimeout/2 {
		e.Throttle()
	}
	c.ctx = c.requestContext()
}

// memory stops at the first op that may add data to a group that is full. A command with a wrapper is left to apply.
func (c checks) memory() {
	var checked commands.GroupSet
	for i := 0; i < len(c.ops) && c.writes && checked != c.groups; i++ {
		o := c.ops[i]
		if !c.node.Table.Grows(o.call.spec, o.call.args) && (o.call.spec.Name != commands.ExecName || !o.any(c.growsUnwrapped)) {
			continue
		}
		for rest := o.groups &^ checked; rest != 0; rest &= rest - 1 {
			if refusal := c.node.growthRefusal(routing.Lowest(rest)); refusal != "" {
				if i == 0 {
					c.reject(o, refusal)
				}
				c.cut(i)
				return
			}
		}
		checked |= o.groups
	}
}

func (c checks) growsUnwrapped(spec *commands.Spec, args []string) bool {
	return !spec.Is(trait.Lease) && c.node.Table.Grows(spec, args)
}

// runaways registers the scripts for SCRIPT KILL. One that is held back as a runaway runs alone, once it is its turn.
func (c checks) runaways() {
	if !c.scripts {
		return
	}
	q := c.queue
	c.request = c.node.Runaways.Begin(&c.runaway, max(1, q.scripts), q.ops[len(q.ops)-1].number)
	held := slices.IndexFunc(c.ops, func(o *op) bool { return o.call.script > 0 && c.node.Runaways.Holds(&c.runaway, o.call.scriptName()) })
	if held < 0 {
		return
	}
	if c.cut(max(1, held)); held > 0 || !c.mayWait() {
		return
	}
	o := c.ops[0]
	c.turn.ProposalQueued() // other connections must not wait for this one
	switch err := c.request.AwaitTurn(c.ctx, o.call.scriptName(), o.number); {
	case err == nil:
		c.ctx = c.requestContext()
		return
	case errors.Is(err, runaway.ErrKilled):
		o.answer(resp.Error(scriptKilled))
	default:
		o.answer(resp.Error(scriptsBusy))
	}
	c.cut(0)
}

// replica makes the local replica recent enough to read from, or to tell a write whether its group can refuse it.
func (c checks) replica() {
	g, last := c.home(), c.ops[0].last()
	var err error
	switch {
	case c.runner() > orderedReads, c.confirmed:
	case c.writes:
		if c.mayImitateRefusal(c.segment) && c.mayWait() { // or else the replica is only replaying its log
			_, err = g.ReadIndex(c.ctx)
		}
	case last.through >= c.ops[len(c.ops)-1].number:
		c.now, c.stale, c.confirmed = last.now, last.stale, true
	case (g.Engine() != nil || c.reads.Active()) && c.mayWait():
		c.now, c.stale, err = c.confirmRead(c.ctx, g, last.asked)
		c.confirmed = err == nil
	}
	if err != nil {
		c.fail(c.node.Unavailable)
	}
}

// storedScripts gives the group those scripts that the ops run by digest and only other groups have.
func (c checks) storedScripts() {
	if !c.scripts || c.router.Sole {
		return
	}
	var digests []string
	for _, o := range c.ops {
		if o.call.script > 0 {
			digests = scripts.AppendDigests(digests, c.node.Table, o.call.args)
		}
	}
	if c.joint && c.backend.scripts.Checked(c.group, digests) || len(digests) == 0 || !c.mayWait() {
		return
	}
	var known func(digest string) bool
	if e := c.home().Engine(); e != nil && c.confirmed {
		spec := c.node.Table.Lookup(commands.ScriptKnownName)
		known = func(digest string) bool { return e.View(c.now, 0, 0, spec, []string{spec.Name, digest}).Int == 1 }
	}
	if c.backend.scripts.Provide(c.ctx, c.router, c.group, digests, known) != nil {
		c.fail(c.node.Unavailable)
	}
}

// logCapacity waits until the group's log has room for a large proposal.
func (c checks) logCapacity() {
	size, bulk := int64(min(c.bytes, bulkInFlight)), c.backend.bulk[c.group]
	switch {
	case !c.writes || size < bulkBytes || c.runner() != byGroup:
	case bulk.TryAcquire(size), c.mayWait() && bulk.Acquire(c.ctx, size) == nil:
		c.bulk = size
	case !c.joint:
		c.fail(c.node.Unavailable)
	}
}

// permissions stops at the first op that the current ACL rules forbid. A node that was paused or partitioned may not
// know them yet. So a write waits until it does, which a linearizable read implies anyway.
func (c checks) permissions() {
	if c.usesLog() && c.node.Users.Confirm(c.ctx, c.group) != nil {
		c.fail(c.node.Unavailable)
		return
	}
	rules := c.client.Judge()
	for i, o := range c.ops {
		if o.rules == rules || o.has().acknowledges {
			continue
		}
		if !allows(rules, o) || o.has().derived && o.spec.Is(trait.Listing) {
			if i == 0 {
				o.answer(resp.Error(failure.RulesChanged))
			}
			c.cut(i)
			return
		}
		if o.rules = rules; !o.has().derived && !isRefusal(o.call.spec) {
			c.encode(o) // a script carries the rules
		}
	}
}

// usesLog reports whether the ops are proposed. So is a blocking read on a node without a replica.
func (c checks) usesLog() bool {
	if c.writes || c.runner() == atomically {
		return true
	}
	return c.ops[0].has().blocked != nil && c.home().Engine() == nil
}

// after ends what before has begun, and returns what the replies must wait for. It does not block.
func (c checks) after() (e effects) {
	if c.bulk > 0 {
		c.backend.bulk[c.group].Release(c.bulk)
	}
	for _, o := range c.ops {
		if !o.answered || o.err != nil {
			break
		}
		e.groups = c.groups
		if !c.writes && !c.confirmed {
			c.authorizeRead(o)
		}
		switch {
		case o.call.script == 0:
		case commands.ExceededScriptLimitWire(o.wire) || commands.ExceededScriptLimit(o.view):
			c.request.Failed(o.call.scriptName())
		default:
			c.request.Succeeded(o.call.scriptName())
		}
	}
	if c.request != nil {
		c.request.End()
	}
	if e.groups == 0 || !c.writes && c.runner() <= orderedReads { // a read has waited for what it saw
		return effects{}
	}
	// The MONITOR lines of a script's calls must precede those of the connection's next request.
	e.messages = c.state.Told() || c.scripts && c.node.Observer.Monitor() != nil
	e.wrote, e.grew, e.wait = c.writes, c.grew && c.class() != commands.RenewalBatch, c.pushWait()
	return e
}

// authorizeRead withholds the reply to a read that has brought this node's ACL rules up to date, if they forbid it.
func (c checks) authorizeRead(o *op) {
	if rules := c.client.Judge(); o.rules != rules && (!allows(rules, o) || o.call.script > 0 || o.spec.Is(trait.Listing)) {
		o.answer(resp.Error(failure.RulesChanged))
	}
}

// confirmRead returns the log time once this node's replica is recent enough for the client to read.
// After a short first attempt, which asked skips, it also ends if the client disconnects.
func (x *executor) confirmRead(ctx context.Context, g shard.Group, asked bool) (nowMillis int64, stale bool, err error) {
	if !asked {
		if now, err := g.Read(x.backend.firstRead(x.state.ReadOnly, x.loop.on())); err == nil {
			return now, false, nil
		}
	}
	if x.state.ReadOnly && shard.Loaded(g) { // a stale value, as from a Redis replica
		return g.Now(), true, nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() { // ends with ctx
		select {
		case <-x.wire.Gone():
			if !x.wire.Draining() {
				cancel()
			}
		case <-ctx.Done():
		}
	}()
	nowMillis, err = g.Read(ctx)
	return nowMillis, false, err
}
