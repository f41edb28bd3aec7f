package crossgroup

import (
	"context"
	"errors"
	"slices"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	crossgroupstate "coordd/commands/state/crossgroup"
	"coordd/frontend/shard"
	"coordd/resp"
)

// Request is a command for Coordinator.Run.
type Request struct {
	// Call is a command or commands.Transaction as a log would take it, with its wrappers.
	commands.Call
	// Home is the group that runs calls without keys, and that has the scripts.
	Home int
	// NoWait returns ErrBusy rather than wait for keys or leaders, or hold keys for a read.
	NoWait bool
	// ReadBudget, unless 0, lowers the memory budget of a read in each group.
	ReadBudget int
	// SkipNull keeps ONCE from recording a null reply, for a blocking command that will try again.
	SkipNull bool
	// Preferred makes a ONCE pop from one key depend on these keys being absent. Run returns ErrBusy if
	// it cannot confirm that. It requires SkipNull.
	Preferred []string
	// Events says that keyspace events are enabled. Messages must be set if the call may cause any, or
	// publishes, and begins an attempt.
	Events   bool
	Messages func() *shard.MessageSteps
	// ScriptReads, if set, is told what a script has read while the keys are still held.
	ScriptReads func(commands.ScriptReads)
}

// Result is the reply to a Request.
type Result struct {
	Reply  resp.Reply
	Groups core.GroupSet // that took part
}

// readAttempts is how often a read is tried before it holds its keys.
const readAttempts = 2

// errUnsplit means that no plan keeps the values of a transaction in their groups.
var errUnsplit = errors.New("crossgroup: the transaction must be evaluated")

// Run executes a request atomically. After an error other than Config.Unavailable, ErrHeld and ErrBusy
// it may have taken effect.
func (c *Coordinator) Run(ctx context.Context, r Request) (Result, error) {
	t := c.newRequest(r)
	if t.mayShare() {
		return c.runShared(ctx, r)
	}
	reply, err := t.run(ctx, t.split)
	if err == errUnsplit {
		e := &evaluator{transaction: t, commands: []*evaluatedCommand{t.asOneCommand()}}
		reply, err = e.run(ctx)
	}
	return newResult(reply, t.groups, err)
}

// newResult turns the limits into error replies.
func newResult(reply resp.Reply, groups core.GroupSet, err error) (Result, error) {
	if _, limit := err.(limitError); limit {
		return Result{Reply: resp.Error(err.Error())}, nil
	}
	return Result{reply, groups}, err
}

func (c *Coordinator) newRequest(r Request) *transaction {
	t := c.newTransaction(time.Now())
	t.Request, t.meta = r, commands.DecodeRequest(r.Args)
	inner := commands.Request{User: t.meta.User, LeaseUser: t.meta.LeaseUser, View: t.meta.View, Command: t.meta.Command}
	t.once, t.meta.Once, t.meta.User, t.meta.LeaseUser, t.meta.View = t.meta.Once, "", nil, nil, false
	if name := inner.Command[0]; name == commands.ExecName || name == commands.ViewName {
		t.work, _ = commands.DecodeTransaction(inner.Command)
	} else {
		t.work.Calls, t.alone = []commands.Call{{DB: r.DB, Args: inner.Encode()}}, true
	}
	if t.once == "" && !slices.ContainsFunc(t.work.Calls, t.needsHolds) {
		t.reads = readAttempts
	}
	return t
}

// needsHolds reports whether a call writes, or reads what changes without a new version of its key.
// So does a script whose reads are tracked, since its keys are registered after it has run.
func (t *transaction) needsHolds(call commands.Call) bool {
	spec, _ := t.table.Resolve(commands.DecodeRequest(call.Args).Command)
	if spec == nil || spec.Flags&core.Read == 0 {
		return true
	}
	return t.table.ReadsUnversioned(spec) || t.table.GroupOf(spec) == "scripting" && t.meta.Author != ""
}

// mayShare reports whether a request is a script whose parts need no wrappers.
func (t *transaction) mayShare() bool {
	if !t.alone || t.NoWait || t.reads > 0 || t.meta.Author != "" || t.meta.NoTouch || t.meta.Shortage != 0 {
		return false
	}
	c := parse(t.table, t.Call)
	return c.spec != nil && t.table.RunsProgram(c.spec, c.args)
}

// runShared runs a script in one transaction with those of its node that wait for the same keys.
func (c *Coordinator) runShared(ctx context.Context, r Request) (Result, error) {
	p := Pipeline{Commands: []Command{{r.Call, r.Home, true}}, Events: r.Events, Messages: r.Messages}
	for since := time.Now(); ctx.Err() == nil; {
		m := c.newMember(ctx, p, since, c.cfg.RequestTimeout)
		c.evaluations.do(m)
		switch {
		case len(m.replies) > 0:
			return newResult(m.replies[0], m.groups, m.err)
		case m.err != errNoLeader:
			return newResult(resp.Reply{}, 0, m.err)
		}
		c.awaitLeaders(ctx, m.groups)
	}
	return Result{}, c.cfg.Unavailable
}

// split is the builder of a request whose values stay in their groups.
func (t *transaction) split(ctx context.Context) (d draft, err error) {
	p := t.newPlan()
	switch {
	case !p.split(t.work.Calls):
		return d, errUnsplit
	case len(t.Preferred) > 0:
		return t.popLater(ctx, p)
	case len(p.shares) == 0:
		p.share(p.home)
	}
	if t.reads > 0 || t.onlyLists(p) {
		return t.splitReads(ctx, p)
	}
	p.escalate()
	switch {
	case t.once == "" && !p.hasProbes():
		return t.holdOthers(ctx, p)
	case t.alone && len(p.shares) == 1 && !p.hasProbes() && t.busy == 0:
		return t.holdRequest(ctx, p)
	case p.hasProbes():
		return t.holdAndProbe(ctx, p)
	}
	merges, _ := p.merges(nil)
	tr := t.newTrial()
	return t.holdAll(ctx, p, tr, func(probed crossgroupstate.Replies, decider *share) (*outcome, error) {
		if err := tr.conclude(probed, decider); err != nil {
			return nil, err
		}
		return t.outcome(p, merges), nil
	})
}

// onlyLists reports whether a plan lists keys, and neither writes nor records a reply.
func (t *transaction) onlyLists(p *plan) bool {
	return p.lists && t.once == "" && !slices.ContainsFunc(t.work.Calls, t.writes)
}

// splitReads runs a plan that commits nothing. Its only probes check slots, which its calls do too.
func (t *transaction) splitReads(ctx context.Context, p *plan) (d draft, err error) {
	merges, _ := p.merges(nil)
	var parts crossgroupstate.Replies
	if p.lists && t.reads == 0 {
		parts, err = t.readKeyspace(ctx, p)
	} else {
		parts, err = t.read(ctx, p)
	}
	var ran bool
	if d.reply, ran = (&crossgroupstate.Outcome{Merges: merges, Single: t.alone}).Reply(parts); !ran {
		d.reply = resp.NullArray // a watched key has changed
	}
	if at := slices.IndexFunc(d.reply.Elems, core.IsLimitError); at >= 0 && t.ReadBudget == 0 {
		d.reply = d.reply.Elems[at] // a transaction fails as a whole
	}
	return d, err
}

// holdAndProbe is for a plan whose calls depend on what its keys have.
func (t *transaction) holdAndProbe(ctx context.Context, p *plan) (draft, error) {
	return t.holdAll(ctx, p, nil, func(probed crossgroupstate.Replies, decider *share) (*outcome, error) {
		merges, ok := p.merges(probed)
		if !ok {
			return nil, errUnsplit
		}
		tr := t.newTrial()
		tried, err := tr.runLate(ctx, p, decider.group)
		if err == nil {
			err = tr.conclude(tried, decider)
		}
		if err != nil {
			return nil, err
		}
		return t.outcome(p, merges), nil
	})
}

// holdOthers is for a plan whose calls are known before any key is held. The decider holds its keys as it decides.
func (t *transaction) holdOthers(ctx context.Context, p *plan) (draft, error) {
	if _, err := t.begin(p.groups(), p.decider()); err != nil {
		return draft{}, err
	}
	last := len(p.shares) - 1
	merges, _ := p.merges(nil)
	tr := t.newTrial()
	tr.addProbes(p, p.decider())
	probed, unchanged, err := t.hold(ctx, p.shares[:last])
	if err != nil || !unchanged {
		return draft{reply: resp.NullArray}, err
	}
	if err := tr.conclude(probed, p.shares[last]); err != nil {
		return draft{}, err
	}
	d := draft{outcome: t.outcome(p, merges), decider: p.shares[last], how: crossgroupstate.InTurn}
	if d.decider.Untorn = t.checksExpiry(); t.NoWait {
		d.how = crossgroupstate.IfFree
	}
	return d, nil
}
