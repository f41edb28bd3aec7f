package crossgroup

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	crossgroupstate "coordd/commands/state/crossgroup"
	"coordd/commands/trait"
	"coordd/frontend/shard"
	"coordd/internal/budget"
	"coordd/resp"
	"coordd/store"
)

const (
	// smallCopies is the limit in bytes under which an evaluation is tried first, so that many fit into copyMemory.
	smallCopies = 256 << 10

	// A transaction leaves its later commands out at any of these limits.
	maxSharedCommands = 128
	maxSharedRounds   = 6
	maxSharedTime     = 50 * time.Millisecond // of a round
	maxSharedBytes    = 1 << 20               // of its replies and changes
)

// errYielded ends a shared transaction that has reached a key or channel of another on its node.
var errYielded = errors.New("crossgroup: the members follow another transaction")

// evaluator is the builder that runs commands one after another on the same copies of their keys. Each is written
// back by itself, so it has its own events and revision.
type evaluator struct {
	*transaction
	*evaluation
	commands []*evaluatedCommand
	began    time.Time
	ran      int  // of them in the last round, with all their keys
	optional bool // they could each run in one group, and so do not wait for keys
	limit    int  // of the copies, and its share of copyMemory
	rounds   int  // of a read
	noLoans  bool // a store.Loan has failed
	holdsAll bool // a command lists keys, so every group is held
	hasMany  bool // it has Coordinator.manyNames

	listings     listings
	explorer     *explorer // only while it runs the commands
	previewSteps int       // of a script in an explorer's run, once firstPreviewSteps have been too few
}

// evaluatedCommand is a command, script or transaction of a client.
type evaluatedCommand struct {
	Command
	inner []command
	of    *member // nil unless the transaction is shared
	once  string  // likewise

	script  store.Need // if that is all it runs
	guessed bool       // its declared keys are left out; see guess

	// Of the current round.
	recorded crossgroupstate.Ref // the probe of once
	reply    resp.Reply
	effects  commands.Effects
	writes   *plan
}

// asOneCommand returns the request without ONCE and WATCH, which the driver takes care of.
func (t *transaction) asOneCommand() *evaluatedCommand {
	c, request := &evaluatedCommand{}, t.meta
	for _, call := range t.work.Calls {
		c.inner = append(c.inner, parse(t.table, call))
	}
	if request.Command = t.work.Calls[0].Args; !t.alone {
		request.Command = (&commands.Transaction{Calls: t.work.Calls}).Encode(false)
	}
	c.Command = Command{commands.Call{DB: t.DB, Args: request.Encode()}, t.Home, true}
	return c
}

// run evaluates the first commands. One that meets a limit may not be to blame, so half of them are left out
// until it is alone.
func (e *evaluator) run(ctx context.Context) (reply resp.Reply, err error) {
	e.began = time.Now()
	defer e.reserve(ctx, 0)
	defer func() {
		if e.hasMany {
			e.manyNames.Release(1)
		}
	}()
	for limit := min(smallCopies*len(e.commands), maxSharedBytes); ; {
		if refusal := e.declare(); refusal.IsError() {
			return refusal, nil
		}
		reply, err = e.runWithin(ctx, limit)
		switch _, limited := err.(limitError); {
		case err == errTooManyNames && !e.hasMany && len(e.commands) == 1:
			if err := e.awaitManyNames(ctx); err != nil {
				return reply, err
			}
		case err == errOverLimit && limit < MaxCopyBytes:
			limit = MaxCopyBytes
		case len(e.commands) > 1 && (limited || err == errNoLeader):
			e.commands = e.commands[:len(e.commands)/2]
		default:
			return reply, err
		}
	}
}

// runWithin runs the commands that have been declared, on copies of up to limit bytes.
func (e *evaluator) runWithin(ctx context.Context, limit int) (resp.Reply, error) {
	if e.nameRoom < 0 {
		return resp.Reply{}, errTooManyNames
	}
	if err := e.reserve(ctx, limit); err != nil {
		return resp.Reply{}, err
	}
	if err := e.surviving(func() error { return e.guess(ctx) }); err != nil {
		return resp.Reply{}, err
	}
	return e.transaction.run(ctx, e.build)
}

// awaitManyNames waits without a share of copyMemory, which the evaluation ahead of it may need.
func (e *evaluator) awaitManyNames(ctx context.Context) error {
	_ = e.reserve(ctx, 0) // it only releases
	if e.manyNames.Acquire(ctx, 1) != nil {
		return e.cfg.Unavailable
	}
	e.hasMany = true
	return nil
}

// declare starts the evaluation with the keys that the commands are known to need. It ends before one that
// cannot run on copies.
func (e *evaluator) declare() (refusal resp.Reply) {
	nameRoom := min(budget.Shares*e.cfg.Budget(), maxNames)
	if !e.hasMany {
		nameRoom = min(nameRoom, fewNames)
	}
	e.evaluation = newEvaluation(e.transaction.table, e.cfg.FeatureVersion(), nameRoom)
	for i, c := range e.commands {
		refusal = e.declareCommand(c)
		if i > 0 && (refusal.IsError() || len(e.needs) > manyKeys) {
			e.commands = e.commands[:i]
			return e.declare()
		}
		if refusal.IsError() {
			break
		}
	}
	return refusal
}

func (e *evaluator) declareCommand(c *evaluatedCommand) (refusal resp.Reply) {
	for _, inner := range c.inner {
		if refusal = refusalOf(inner); refusal.IsError() {
			return refusal
		}
		if inner.spec != nil && inner.spec.Is(trait.ListsKeys) {
			e.holdKeyspace()
		}
		script := e.addScript(inner, c.Group)
		if len(c.inner) == 1 && script.Kind != 0 {
			c.script, c.guessed = script, e.mayGuess(script)
		}
		if !c.guessed {
			e.addKeys(inner)
		}
	}
	if e.shared {
		for _, n := range c.of.reached {
			e.need(n)
		}
	}
	return refusal
}

// reserve changes the transaction's share of copyMemory.
func (e *evaluator) reserve(ctx context.Context, limit int) error {
	e.copyMemory.Release(int64(e.limit))
	if e.limit = 0; limit > 0 && e.copyMemory.Acquire(ctx, int64(limit)) != nil {
		return e.cfg.Unavailable
	}
	e.limit = limit
	return nil
}

func (e *evaluator) build(ctx context.Context) (d draft, err error) {
	if e.rounds > MaxRounds && e.reads > 0 { // without holds, others may have changed which keys it reaches
		e.reads = 0
		e.declare()
	}
	p := e.newPlan()
	e.restart(e.reads > 0)
	e.listings = listings{}
	probes, withKeyless := e.order(p, e.limit, e.mayBorrow), e.probeKeyless(p)
	if e.holdsAll {
		for s := range p.holdKeyspace() {
			s.StopsExpiry = true
		}
	}
	if e.reads > 0 {
		copies, err := e.readCopies(ctx, p, probes)
		if err == nil {
			d.reply = withKeyless(e.commands[0].reply, copies)
		}
		return d, err
	}
	for _, c := range e.commands {
		if c.once != "" {
			s := p.shareOfOnce(c.once)
			s.Requests, c.recorded = append(s.Requests, commands.DecodeOnce(c.once).ID()), s.probeOnce(c.once)
		}
	}
	p.escalate()
	d, err = e.holdAll(ctx, p, nil, func(probed crossgroupstate.Replies, _ *share) (*outcome, error) {
		if err := e.alignExpiry(ctx, p); err != nil {
			return nil, err
		}
		if err := e.runRounds(ctx, p, probes, probed); err != nil {
			return nil, err
		}
		return e.pack(p, withKeyless(e.commands[0].reply, probed)), nil
	})
	if err == errTaken && e.optional {
		err = ErrBusy
	}
	return d, err
}

// readCopies runs one round of a read that holds nothing.
func (e *evaluator) readCopies(ctx context.Context, p *plan, probes []crossgroupstate.Ref) (copies crossgroupstate.Replies, err error) {
	for _, s := range p.shares {
		s.calls = s.Probes
	}
	if copies, err = e.read(ctx, p); err == nil {
		err = e.runRound(ctx, p, e.rounds+1, probes, copies, nil)
	}
	if err == nil && !e.complete() {
		e.rounds++
		return nil, errAgain
	}
	if err == nil {
		e.report(e.commands[0])
		inParallel(e.commands[0].writes.shares, func(s *share) (resp.Reply, error) { // the read stands without this
			return e.viewOn(ctx, s.group, false, (&commands.Transaction{Calls: s.calls}).Encode(true))
		})
	}
	return copies, err
}

// probeKeyless has a group answer the reads without keys, such as FUNCTION LIST, whose state is not
// copied. Its result puts their replies into that of the transaction.
func (e *evaluator) probeKeyless(p *plan) func(reply resp.Reply, probed crossgroupstate.Replies) resp.Reply {
	probes := map[int]crossgroupstate.Ref{}
	for i, c := range e.commands[0].inner {
		keyless := !e.writes(c.Call) && len(c.keys) == 0 && !c.spec.Is(trait.ListsKeys)
		if !e.shared && !e.alone && keyless && !p.table.RunsProgram(c.spec, c.args) {
			probes[i] = p.share(p.home).probe(c.DB, crossgroupstate.OnKeys(c.args)...)
		}
	}
	return func(reply resp.Reply, probed crossgroupstate.Replies) resp.Reply {
		for i, elem := range reply.Elems {
			if r, ok := probes[i]; ok && !elem.IsError() {
				reply.Elems[i] = probed.At(r)
			}
		}
		return reply
	}
}

// runRounds evaluates the commands until they have all their keys. Those so far stay held, or other clients
// could change which further ones they need.
func (e *evaluator) runRounds(ctx context.Context, p *plan, probes []crossgroupstate.Ref, first crossgroupstate.Replies) (err error) {
	for round, probed, began := 1, first, time.Now(); ; round++ {
		if round == MaxRounds { // as slow as a long script
			defer e.announceIfSlow()()
		}
		if err = e.runRound(ctx, p, round, probes, probed, first); err != nil {
			return err
		}
		missing, tooMany := e.missingNames(), len(e.needs) > manyKeys
		tooLong := round >= maxSharedRounds && time.Since(e.began) > maxLocalWait
		var groups core.GroupSet
		for _, name := range missing {
			groups |= 1 << p.groupOf(name)
		}
		switch down := !e.haveLeaders(groups); {
		case e.ran > 0 && (e.complete() || e.unlisted || e.nameRoom < 0 || round >= maxSharedRounds || tooMany || down):
			return nil
		case down:
			e.groups |= groups
			return errNoLeader
		case len(e.commands) > 1 && (tooMany || tooLong):
			return errTooManyRounds
		case round > MaxRounds && time.Since(began) > e.timeToFindKeys():
			return errTooManyRounds
		case e.mayYield() && !e.evaluations.claim(e.commands[0].of, missing):
			return errYielded
		}
		if probes, probed, err = e.extend(ctx, p); err != nil {
			return err
		}
	}
}

// timeToFindKeys leaves a quarter of the request's time for the commit.
func (e *evaluator) timeToFindKeys() time.Duration { return e.cfg.RequestTimeout * 3 / 4 }

// mayYield reports whether the commands would gain from another's transaction. One that wakes a blocked client ends it.
func (e *evaluator) mayYield() bool {
	return e.shared && !e.optional && !slices.ContainsFunc(e.copies, (*stateCopy).hasWaiters)
}

// extend holds and copies the further keys that a round has reached.
func (e *evaluator) extend(ctx context.Context, p *plan) (probes []crossgroupstate.Ref, probed crossgroupstate.Replies, err error) {
	more := &plan{slots: p.slots, home: p.home, claimed: p.claimed}
	probes = e.order(more, e.limit, e.mayBorrow)
	if len(p.claimed) > manyKeys && !slices.ContainsFunc(p.shares, func(s *share) bool { return s.All }) {
		return nil, nil, errAgain // see escalate
	}
	for _, s := range more.shares {
		e.groups |= 1 << p.share(s.group).group
	}
	if probed, _, err = e.current.hold(ctx, more.shares, crossgroupstate.Extending); err != nil {
		e.busy = core.AllGroups
	}
	return probes, probed, err
}

// runRound takes further copies, and runs the commands. first has the replies to the probes of ONCE.
// One further round is enough for most scripts, so only after that does an explorer look for keys.
func (e *evaluator) runRound(ctx context.Context, p *plan, round int, probes []crossgroupstate.Ref, copies, first crossgroupstate.Replies) error {
	if err := e.accept(probes, copies, e.limit, func(group int, s *stateCopy) error { return e.borrow(ctx, group, s) }); err != nil {
		return err
	}
	if e.running.Acquire(ctx, 1) != nil {
		return e.cfg.Unavailable
	}
	release := sync.OnceFunc(func() { e.running.Release(1) })
	defer release()
	if e.reads == 0 {
		defer e.announceIfSlow()()
	}
	run := func() error { return e.runCommands(p, first) }
	if err := run(); err != nil || e.ran > 0 || round == 1 && !e.unlisted {
		return err
	}
	release()
	return e.explore(ctx, p, run)
}

// runCommands runs them from the start. After one that lacks a key, the others run only to find their keys too.
func (e *evaluator) runCommands(p *plan, first crossgroupstate.Replies) error {
	e.rewind(e)
	e.ran = 0
	for i, bytes, began := 0, 0, time.Now(); i < len(e.commands); i++ {
		c := e.commands[i]
		c.writes, c.effects = &plan{table: p.table, slots: p.slots, home: p.home}, commands.Effects{}
		var written changes
		var err error
		if c.once != "" && first != nil && !commands.IsWrongGroup(first.At(c.recorded)) {
			c.reply = first.At(c.recorded)
		} else if written, err = e.runCommand(c, i); err != nil && i == 0 {
			return err
		} else if err != nil {
			return nil
		}
		switch {
		case e.complete():
			e.ran++
		case e.nameRoom < 0 && e.ran > 0:
			return nil
		case e.nameRoom < 0:
			return errTooManyNames
		case e.unlisted && !e.holdsAll && i == 0:
			e.holdKeyspace()
			return errAgain
		}
		// What blocked clients take is missing in the copies.
		if bytes += written.bytes + c.reply.Size(); written.wakes || bytes > maxSharedBytes || time.Since(began) > maxSharedTime {
			e.commands = e.commands[:i+1]
		}
	}
	return nil
}

// runCommand leaves ONCE on a shared command, so that the scratch store finds repeats within the transaction.
func (e *evaluator) runCommand(c *evaluatedCommand, position int) (written changes, err error) {
	args := commands.Request{Origin: e.cfg.ScriptOrigin, Command: c.Args}.Encode()
	r := e.runNext(commands.ScratchRun{Seed: e.seed + uint64(position), Budget: e.cfg.Budget(), Events: e.wantsEvents(), Call: commands.Call{DB: c.DB, Args: args}})
	c.reply, c.effects = r.reply, commands.Effects{Emitted: r.effects.Emitted}
	failed := r.reply.IsError() || slices.ContainsFunc(r.reply.Elems, resp.Reply.IsError)
	switch {
	case !e.complete(), e.explorer != nil && e.explorer.stale:
		return written, nil
	case e.reads > 0:
		e.noteReads(c.writes, r)
		return written, nil
	case failed && !c.Spans && !commands.ExceededScriptLimit(r.reply): // some commands fail only on copies
		return written, ErrBusy
	}
	if c.script.Kind != 0 {
		e.wide.note(c.script, c.inner[0], e.used)
	}
	written, err = e.writeBack(c.writes, r, e.Events || c.of != nil && c.of.Events)
	if c.once != "" {
		c.writes.add(c.writes.shareOfOnce(c.once), 0, crossgroupstate.Remember(c.once, r.reply)...)
	}
	return written, err
}

func (e *evaluator) wantsEvents() bool {
	return e.Events || slices.ContainsFunc(e.commands, func(c *evaluatedCommand) bool { return c.of != nil && c.of.Events })
}

// pack makes the outcome of the commands that have run. reply is that of a transaction that is not shared.
func (e *evaluator) pack(p *plan, reply resp.Reply) *outcome {
	var messages []*shard.MessageSteps
	for i, c := range e.commands[:e.ran] {
		e.report(c)
		if e.shared && c.of.Messages != nil {
			if i == 0 || e.commands[i-1].of != c.of {
				messages = append(messages, c.of.Messages())
			}
			c.writes.orderMessages(messages[len(messages)-1], c.of.Events)
		}
		for _, r := range c.writes.calls {
			call := c.writes.share(r.Group).calls[r.Call]
			p.add(p.share(r.Group), call.DB, call.Args...)
		}
		for _, s := range c.writes.shares {
			if e.shared {
				p.add(p.share(s.group), 0, crossgroupstate.Next()...)
			}
		}
	}
	if !e.shared {
		return e.answer(p, reply)
	}
	o := e.outcome(p, nil)
	o.messages = messages
	return o
}

// report passes on the effects of a command that has had all its keys.
func (e *evaluator) report(c *evaluatedCommand) {
	for _, effect := range c.effects.Emitted {
		if reads, ok := effect.(commands.ScriptReads); ok && e.ScriptReads != nil {
			e.ScriptReads(reads)
		}
	}
	if e.cfg.Evaluated != nil {
		e.cfg.Evaluated(&c.effects)
	}
}

func (e *evaluator) mayBorrow(group int) bool {
	return !e.noLoans && e.cfg.Cluster.Group(group).Engine() != nil
}

// borrow takes a value that its group has left out of a copy from this node's replica.
func (e *evaluator) borrow(ctx context.Context, group int, s *stateCopy) error {
	g, ok := e.cfg.Cluster.Group(group), false
	if e.reads == 0 {
		ctx, cancel := context.WithTimeout(ctx, maxLocalWait)
		defer cancel()
		if _, err := g.ReadIndex(ctx); err != nil { // the replica must have applied the hold
			if e.lagging != nil { // waiting for it once has not helped
				e.noLoans = true
				return errAgain
			}
			e.lagging = g
			return errLagging
		}
	}
	if engine := g.Engine(); engine != nil {
		s.loan, ok = engine.Lend(s.DB, s.Name, s.Version)
	}
	switch {
	case ok:
		return nil
	case e.reads > 0:
		e.reads--
	default:
		e.noLoans = true
	}
	return errTaken
}
