package session

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/frontend/session/internal/failure"
	"coordd/frontend/session/internal/routing"
	"coordd/frontend/session/internal/scripts"
	"coordd/frontend/shard"
	"coordd/internal/runaway"
	"coordd/resp"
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

// checks are the rules that a segment meets before its runner. Admission has seen each command once,
// but a queue can wait for long. A check may wait, obtain something for the segment, or encode an op again.
type checks struct {
	*executor
	*segment
}

// verdict is the result of a check. The zero value proceeds.
type verdict struct {
	action action
	at     int   // of cut
	stop   *stop // of fail
}

type action uint8

const (
	proceed    action = iota
	cut               // the ops from a position on, which is not 0, are left for a later attempt
	wouldBlock        // a joint segment is left to its connection's goroutine
	fail              // the first op stops, and none runs
)

// stopAt stops an op. Unless it is the first, the earlier ones run before it is checked again.
func stopAt(position int, why *stop) verdict {
	if position > 0 {
		return verdict{action: cut, at: position}
	}
	return verdict{action: fail, stop: why}
}

// outcome is that of a segment which does not proceed.
func (v verdict) outcome() outcome {
	if v.action == fail {
		return stopAfter(0, v.stop)
	}
	return outcome{}
}

// before runs the checks that precede a runner, and cuts the segment as they say. after must follow in any case.
func (c checks) before() verdict {
	for _, check := range [...]func(checks) verdict{
		checks.groupVersions, checks.leases, checks.eviction, checks.memory,
		checks.runawayAlone, checks.runawayTurn, checks.replica, checks.storedScripts, checks.logCapacity,
		checks.permissions, checks.timeout,
	} {
		switch v := check(c); {
		case v.action == proceed:
		case v.action != cut:
			return v
		case c.joint: // it runs whole or not at all
			return verdict{action: wouldBlock}
		default:
			c.ops = c.ops[:v.at]
		}
	}
	c.reads.Announce()
	return verdict{}
}

// await is the verdict of a check that has to wait. It fails if wait does.
func (c checks) await(wait func() error) verdict {
	if c.joint {
		return verdict{action: wouldBlock}
	}
	if wait() != nil {
		return c.unavailable()
	}
	return verdict{}
}

func (c checks) unavailable() verdict { return stopAt(0, failedWith(c.node.Unavailable)) }

func (c checks) runner() runner    { return c.queue.plan.runner }
func (c checks) home() shard.Group { return c.router.Cluster.Group(c.group) }

// groupVersions waits until the groups know the commands. They are raised one by one.
func (c checks) groupVersions() verdict {
	if c.newest == nil {
		return verdict{}
	}
	for rest := c.groups; rest != 0; rest &= rest - 1 {
		group := routing.Lowest(rest)
		g, raised := c.router.Cluster.Group(group), &c.backend.raised[group]
		if raised.Has(g, c.newest) {
			continue
		}
		if v := c.await(func() error { return raised.Await(c.ctx, g, c.newest) }); v.action != proceed {
			return v
		}
	}
	return verdict{}
}

// leases confirms the leases of LEASE DO in their own groups.
func (c checks) leases() verdict {
	if c.traits&trait.LeaseDo == 0 {
		return verdict{}
	}
	for i, o := range c.ops {
		if o.leased || isRefusal(o.call.spec) || !c.needsLease(o.spec, o.args) {
			continue
		}
		refusal, err := c.confirmLease(o.rules, o.args)
		if err != nil {
			return stopAt(i, failedWith(c.node.Unavailable))
		}
		if refusal.IsError() {
			return stopAt(i, rejectedWith(refusal.Str))
		}
		o.leased = true
		c.encode(o)
		c.ctx = c.requestContext()
	}
	return verdict{}
}

// eviction applies backpressure to ops that may grow the data while eviction is behind. Large
// ones wait longer, because eviction queues behind such writes and a few would double the data.
func (c checks) eviction() verdict {
	mayGrow := func(o *op) bool {
		return o.spec.Flags&core.Internal != 0 || c.node.Table.RunsProgram(o.spec, o.args) || c.node.Table.Grows(o.spec, o.args)
	}
	e := c.node.Evictor
	if !c.writes || !e.Behind() || !slices.ContainsFunc(c.ops, mayGrow) {
		return verdict{}
	}
	return c.await(func() error {
		began := time.Now()
		e.Throttle()
		for c.bytes >= bulkBytes && e.Behind() && time.Since(began) < c.node.RequestTimeout/2 {
			e.Throttle()
		}
		c.ctx = c.requestContext()
		return nil
	})
}

// memory stops at the first op that may add data to a group that is full.
func (c checks) memory() verdict {
	var checked core.GroupSet
	for i := 0; i < len(c.ops) && c.writes && checked != c.groups; i++ {
		o := c.ops[i]
		if !c.grows(o) {
			continue
		}
		for rest := o.groups &^ checked; rest != 0; rest &= rest - 1 {
			if refusal := c.node.growthRefusal(routing.Lowest(rest)); refusal != "" {
				return stopAt(i, rejectedWith(refusal))
			}
		}
		checked |= o.groups
	}
	return verdict{}
}

// grows reports whether an op may add data. A command with a wrapper is left to apply.
func (c checks) grows(o *op) bool {
	if c.node.addsData(o.call.spec, o.call.args) {
		return true
	}
	return o.call.spec.Name == commands.ExecName && o.any(func(spec *core.Spec, args []string) bool {
		return !spec.Is(trait.Lease) && c.node.addsData(spec, args)
	})
}

// runawayAlone registers the scripts for SCRIPT KILL, and has one that is held back as a runaway run alone.
func (c checks) runawayAlone() verdict {
	if !c.scripts {
		return verdict{}
	}
	q := c.queue
	c.request = c.node.Runaways.Begin(&c.runaway, max(1, q.scripts), q.ops[len(q.ops)-1].number)
	if at := slices.IndexFunc(c.ops, c.isHeldBack); at >= 0 {
		return verdict{action: cut, at: max(1, at)}
	}
	return verdict{}
}

func (c checks) isHeldBack(o *op) bool {
	return o.call.script > 0 && c.node.Runaways.Holds(&c.runaway, o.call.scriptName())
}

// runawayTurn waits until such a script may run. runawayAlone has taken it out of a joint request.
func (c checks) runawayTurn() verdict {
	o := c.ops[0]
	if c.joint || !c.isHeldBack(o) {
		return verdict{}
	}
	c.turn.ProposalQueued() // other connections must not wait for this one
	switch err := c.request.AwaitTurn(c.ctx, o.call.scriptName(), o.number); {
	case errors.Is(err, runaway.ErrKilled):
		return stopAt(0, deniedWith(scriptKilled))
	case err != nil:
		return stopAt(0, deniedWith(scriptsBusy))
	}
	c.ctx = c.requestContext()
	return verdict{}
}

// replica makes the local replica recent enough to read from.
func (c checks) replica() verdict {
	switch earlier := c.ops[0].lastStop().confirmation; {
	case !c.runner().perGroup(), c.confirmed(), c.writes:
	case earlier.through >= c.lastNumber():
		c.confirmation = earlier
	case c.home().Engine() != nil || c.reads.Active():
		return c.await(c.confirmRead)
	}
	return verdict{}
}

// confirmRead waits until the local replica is recent enough for the client. After a short first attempt, it
// also ends if the client has abandoned the connection.
func (c checks) confirmRead() error {
	g := c.home()
	confirm := func(ctx context.Context) error {
		now, err := g.Read(ctx)
		if err == nil {
			c.confirmation = confirmation{through: c.lastNumber(), now: now}
		}
		return err
	}
	tried := c.ops[0].lastStop().reason == unconfirmed
	if !tried && confirm(c.backend.firstRead(c.state.ReadOnly, c.loop.on())) == nil {
		return nil
	}
	if c.state.ReadOnly && g.Loaded() { // a stale value, as from a Redis replica
		c.confirmation = confirmation{through: c.lastNumber(), now: g.Now(), stale: true}
		return nil
	}
	ctx, cancel := whileAwaited(c.ctx, c.wire)
	defer cancel()
	return confirm(ctx)
}

// storedScripts gives the group those scripts that the ops run by digest and only other groups have.
func (c checks) storedScripts() verdict {
	if !c.scripts || c.router.Sole {
		return verdict{}
	}
	var digests []string
	for _, o := range c.ops {
		if o.call.script > 0 {
			digests = scripts.AppendDigests(digests, c.node.Table, o.call.args)
		}
	}
	if len(digests) == 0 {
		return verdict{}
	}
	if c.joint && c.backend.scripts.Checked(c.group, digests) {
		return verdict{}
	}
	var known func(digest string) bool
	if e := c.home().Engine(); e != nil && c.confirmed() {
		spec := c.node.Table.Lookup(commands.ScriptKnownName)
		known = func(digest string) bool {
			return e.View(c.confirmation.now, 0, 0, spec, []string{spec.Name, digest}).Int == 1
		}
	}
	return c.await(func() error { return c.backend.scripts.Provide(c.ctx, c.router, c.group, digests, known) })
}

// logCapacity waits until the group's log has room for a large proposal.
func (c checks) logCapacity() verdict {
	size, bulk := int64(min(c.bytes, bulkInFlight)), c.backend.bulk[c.group]
	if !c.writes || size < bulkBytes || c.runner() != byGroup {
		return verdict{}
	}
	if !bulk.TryAcquire(size) {
		if v := c.await(func() error { return bulk.Acquire(c.ctx, size) }); v.action != proceed {
			return v
		}
	}
	c.bulk = size
	return verdict{}
}

// permissions stops at the first op that the current ACL rules forbid. A node that was paused or partitioned may not
// know them yet. So a write waits until it does, which a linearizable read implies anyway.
func (c checks) permissions() verdict {
	if c.usesLog() && c.node.Users.Confirm(c.ctx, c.group) != nil {
		return c.unavailable()
	}
	rules := c.client.Judge()
	for i, o := range c.ops {
		if o.rules == rules || o.extra().acknowledges {
			continue
		}
		carriesOldRules := o.extra().derived && o.spec.Is(trait.Listing)
		if carriesOldRules || !allows(rules, o) {
			return stopAt(i, deniedWith(failure.RulesChanged))
		}
		o.rules = rules
		if !o.extra().derived && !isRefusal(o.call.spec) {
			c.encode(o) // a script carries the rules
		}
	}
	return verdict{}
}

// timeout fails a segment whose time is up, unless it needs nothing more from its group.
func (c checks) timeout() verdict {
	if c.ctx.Err() != nil && !c.confirmed() {
		return c.unavailable()
	}
	return verdict{}
}

// usesLog reports whether the ops are proposed. So is a blocking read on a node without a replica.
func (c checks) usesLog() bool {
	if c.writes || c.runner() == atomically {
		return true
	}
	return c.ops[0].extra().blocked != nil && c.home().Engine() == nil
}

// after ends what before has begun, and returns what the replies must wait for. It does not block.
func (c checks) after(result *outcome) effects {
	if c.bulk > 0 {
		c.backend.bulk[c.group].Release(c.bulk)
	}
	succeeded := c.ops[:result.succeeded()]
	for _, o := range succeeded {
		if !c.writes && !result.local {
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
	plainRead := !c.writes && c.runner().perGroup() // it has waited for what it saw
	if len(succeeded) == 0 || plainRead {
		return effects{}
	}
	if c.writes {
		c.client.Written().Add(cmp.Or(result.groups, c.groups), c.router.Epoch)
	}
	// The MONITOR lines of a script's calls must precede those of the connection's next request.
	monitored := c.scripts && c.node.Observer.Monitor() != nil
	return effects{
		groups:   cmp.Or(result.groups, c.groups),
		wrote:    c.writes,
		grew:     result.grew && c.class() != core.RenewalBatch,
		messages: c.state.Told() || monitored,
		wait:     c.pushWait(),
	}
}

// authorizeRead withholds the reply to a read that has brought this node's ACL rules up to date, if they forbid it.
func (c checks) authorizeRead(o *op) {
	if rules := c.client.Judge(); o.rules != rules && (!allows(rules, o) || o.call.script > 0 || o.spec.Is(trait.Listing)) {
		o.view = resp.Error(failure.RulesChanged)
	}
}
