package crossgroup

import (
	"context"
	"errors"
	"maps"
	"math/bits"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	crossgroupstate "coordd/commands/state/crossgroup"
	"coordd/frontend/shard"
	"coordd/internal/logcmd"
	"coordd/internal/wait"
	"coordd/resp"
)

const leaderPoll = 5 * time.Millisecond

// errNoLeader ends a shared transaction, whose members wait for the leader by themselves.
var errNoLeader = errors.New("crossgroup: a group has no leader")

// transaction is the driver of a commit across groups. What an attempt finds out carries over to the next.
type transaction struct {
	*Coordinator
	Request
	since  time.Time
	table  *commands.Table
	meta   commands.Request // the wrappers that every part gets
	once   string
	work   commands.Transaction
	alone  bool // work is a single command
	shared bool // it has members
	seed   uint64

	current   *attempt // once a builder has begun it
	abandon   func()   // ends its context
	groups    core.GroupSet
	expiring  int           // attempts that have ended with errExpiring
	lagging   shard.Group   // of errLagging
	reads     int           // attempts that are left without holds
	listed    bool          // readKeyspace has had its reply
	busy      core.GroupSet // where it waits for its turn
	localWait localWait
}

// builder takes one attempt as far as its outcome: it plans, holds and reads.
type builder func(context.Context) (draft, error)

// draft is an outcome to commit, or else the reply to a transaction that changes nothing.
type draft struct {
	outcome *outcome
	decider *share // with its claim, unless how is entered
	how     crossgroupstate.Entry
	reply   resp.Reply
}

func (c *Coordinator) newTransaction(since time.Time) *transaction {
	return &transaction{Coordinator: c, since: since, table: c.cfg.Table(), seed: rand.Uint64()}
}

// run makes attempts until one has a result.
func (t *transaction) run(ctx context.Context, build builder) (resp.Reply, error) {
	for {
		stale := t.cfg.Cluster.Map()
		reply, err := t.attempt(ctx, build)
		switch {
		case err == errLagging:
			if _, err := t.lagging.ReadIndex(ctx); err != nil {
				return reply, t.cfg.Unavailable
			}
		case err == errExpiring:
			wait.Sleep(ctx, time.Millisecond<<(2*t.expiring))
			t.expiring++
		case t.NoWait && (err == errMoved || err == errNoLeader || err == errTaken && t.reads == 0):
			return reply, ErrBusy
		case err == errMoved:
			if t.cfg.Cluster.AwaitMap(ctx, stale) != nil {
				return reply, t.cfg.Unavailable
			}
		case err == errNoLeader && !t.shared:
			t.awaitLeaders(ctx, t.groups)
		case err == nil && (t.reads > 0 || t.listed):
			t.committed.Add(1)
			return reply, nil
		case err != errAgain && err != errTaken:
			return reply, err
		}
		if ctx.Err() != nil && err == errTaken {
			return reply, ErrHeld
		} else if ctx.Err() != nil {
			return reply, t.cfg.Unavailable
		}
	}
}

// attempt builds an outcome and commits it. Whatever it holds is released when it returns.
func (t *transaction) attempt(request context.Context, build builder) (resp.Reply, error) {
	ctx, abandon := context.WithCancel(request)
	defer abandon()
	t.current, t.abandon = nil, abandon
	var d draft
	err := t.surviving(func() (err error) {
		d, err = build(ctx)
		return err
	})
	if err == nil && d.outcome != nil {
		d.reply, err = t.commit(ctx, d)
	}
	if t.current != nil && t.current.end() {
		t.aborted.Add(1)
	}
	if ctx.Err() != nil && request.Err() == nil && (err == ErrHeld || errors.Is(err, t.cfg.Unavailable)) {
		err = errNoLeader
	}
	return d.reply, err
}

func (t *transaction) commit(ctx context.Context, d draft) (reply resp.Reply, err error) {
	t.groups = d.outcome.Groups()
	err = t.surviving(func() (err error) {
		reply, err = t.current.commit(ctx, d.decider, d.how, d.outcome)
		return err
	})
	switch err {
	case errTaken:
		t.busy = core.AllGroups
	case errPanic: // it may have committed, which recovery finds out
		t.current.disown()
		err = errUnknown
	}
	return reply, err
}

// errPanic is the result of a fault in this node.
const errPanic limitError = "ERR internal error in a transaction across Raft groups; nothing was changed. The node's log has the cause"

// surviving turns a panic into errPanic. Its goroutine may be that of many clients, whose keys are held.
func (c *Coordinator) surviving(f func() error) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			c.cfg.Log.Error("panic in a transaction across groups", "panic", cause, "stack", string(debug.Stack()))
			err = errPanic
		}
	}()
	return f()
}

// begin starts the attempt of a builder that holds keys. A group that is down must not have keys held in the
// others, so all need a leader, and the attempt is abandoned if one loses it.
func (t *transaction) begin(groups core.GroupSet, decider int) (*attempt, error) {
	if t.groups = groups; !t.haveLeaders(groups) {
		return nil, errNoLeader
	}
	a := t.Coordinator.begin(decider, t.since, t.abandon)
	a.terms.ReadOnly = len(t.work.Calls) > 0 && !slices.ContainsFunc(t.work.Calls, t.writes)
	a.timed = !t.NoWait
	a.newest = t.table.Lookup(logcmd.TxnAdmitted) // groups are raised one by one
	t.current = a
	return a, nil
}

func (c *Coordinator) haveLeaders(groups core.GroupSet) bool {
	for group := range members(groups) {
		if !c.cfg.HasLeader(group) {
			return false
		}
	}
	return true
}

// awaitLeaders also returns when ctx ends.
func (c *Coordinator) awaitLeaders(ctx context.Context, groups core.GroupSet) {
	for wait.Sleep(ctx, leaderPoll) && !c.haveLeaders(groups) {
	}
}

// hold waits for its turn in the groups that were busy before, lowest first, and then tries all others at once.
func (t *transaction) hold(ctx context.Context, shares []*share) (probed crossgroupstate.Replies, unchanged bool, err error) {
	var waits, others []*share
	for _, s := range shares {
		if !t.NoWait && (t.busy.Has(s.group) || len(shares) == 1 || len(shares) == 2 && t.busy != 0) {
			waits = append(waits, s)
		} else {
			others = append(others, s)
		}
	}
	if probed, unchanged, err = t.current.hold(ctx, waits, crossgroupstate.InTurn); err != nil {
		return nil, false, err
	}
	more, alsoUnchanged, err := t.current.hold(ctx, others, crossgroupstate.IfFree)
	maps.Copy(probed, more)
	t.busy |= t.current.taken
	if t.current.taken != 0 && shares[0].All { // any other transaction can be in its way
		t.busy = core.AllGroups
	}
	return probed, unchanged && alsoUnchanged, err
}

// holdAll holds all keys of a plan and its ONCE request. Unless that or WATCH has the reply, decide makes
// the outcome of the probes, which include those of tr.
func (t *transaction) holdAll(ctx context.Context, p *plan, tr *trial, decide func(_ crossgroupstate.Replies, decider *share) (*outcome, error)) (d draft, err error) {
	var recorded crossgroupstate.Ref
	if t.once != "" {
		s := p.shareOfOnce(t.once)
		s.Once, recorded = t.once, s.probeOnce(t.once)
	}
	d = draft{decider: &share{group: p.decider()}, how: crossgroupstate.Entered, reply: resp.NullArray}
	for group := range members(t.busy & p.groups()) {
		d.decider.group = group // it releases its keys one step earlier
	}
	if _, err = t.begin(p.groups(), d.decider.group); err != nil {
		return d, err
	}
	tr.addProbes(p, d.decider.group)
	switch probed, unchanged, err := t.hold(ctx, p.shares); {
	case err != nil:
		return d, err
	case t.once != "" && !commands.IsWrongGroup(probed.At(recorded)):
		d.reply = probed.At(recorded)
	case t.checksExpiry() && t.current.seen.Torn():
		return d, errExpiring
	case unchanged:
		d.outcome, err = decide(probed, d.decider)
		return d, err
	case t.once != "":
		p.dropCalls()
		d.outcome = t.answer(p, resp.NullArray)
	}
	return d, nil
}

// checksExpiry reports whether an attempt may end with errExpiring.
func (t *transaction) checksExpiry() bool { return !t.NoWait && t.expiring < expiryRetries }

func (t *transaction) writes(call commands.Call) bool {
	spec, _ := t.table.Resolve(commands.DecodeRequest(call.Args).Command)
	return spec == nil || spec.Flags&core.Read == 0
}

// newPlan returns a plan with the watched keys.
func (t *transaction) newPlan() *plan {
	p := &plan{table: t.table, slots: t.cfg.Cluster.Map(), home: t.Home, shortage: t.meta.Shortage, claimed: map[string]bool{}}
	for _, w := range t.work.Watched {
		s := p.hold(w.DB, w.Key)
		s.Watched = append(s.Watched, w)
	}
	return p
}

// outcome packs the calls of a plan.
func (t *transaction) outcome(p *plan, merges []crossgroupstate.Merge) *outcome {
	o := &outcome{Outcome: crossgroupstate.Outcome{Merges: merges, Single: t.alone, Once: t.once, SkipNull: t.SkipNull}}
	if t.Messages != nil {
		o.messages = append(o.messages, t.Messages())
		p.orderMessages(o.messages[0], t.Events)
	}
	var withCalls core.GroupSet
	for _, s := range p.shares {
		if len(s.calls) > 0 {
			withCalls |= 1 << s.group
		}
	}
	severalWrite := bits.OnesCount64(uint64(withCalls)) > 1 && !t.current.terms.ReadOnly
	for _, s := range p.shares {
		part := t.partOf(s)
		if part != nil && t.admitsParts() && !t.shared {
			part = crossgroupstate.Admitted(part)
		}
		if part != nil && severalWrite {
			part = crossgroupstate.Among(t.current.terms.ID, withCalls, part)
		}
		o.Parts = append(o.Parts, crossgroupstate.Part{Group: s.group, Command: part})
	}
	if t.once != "" {
		o.OnceGroup = p.slots.Owner(commands.DecodeOnce(t.once).Slot)
	}
	return o
}

// partOf returns the command that runs the calls of a share, or nil if it has none.
func (t *transaction) partOf(s *share) []string {
	if len(s.calls) == 0 {
		return nil
	}
	r := t.meta
	r.Command = (&commands.Transaction{Calls: s.calls}).Encode(false)
	return r.Encode()
}

// answer is an outcome with a reply that is known beforehand.
func (t *transaction) answer(p *plan, reply resp.Reply) *outcome {
	o := t.outcome(p, []crossgroupstate.Merge{crossgroupstate.ConstantMerge(reply)})
	o.Single = true
	return o
}
