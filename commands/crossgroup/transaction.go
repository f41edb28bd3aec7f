package crossgroup

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"coordd/commands"
	"coordd/commands/shard"
	"coordd/internal/wait"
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
	// ClosedLoop says that the client sends its next request as soon as it has a reply.
	ClosedLoop bool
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
	Groups commands.GroupSet // that took part
}

const (
	// readAttempts is how often a read is tried before it holds its keys.
	readAttempts = 2
	// smallCopies is the limit in bytes under which an evaluation is tried first, so that many fit
	// into copyMemory.
	smallCopies = 256 << 10

	leaderPoll = 5 * time.Millisecond
)

// transaction is a Request in progress. What an attempt finds out carries over to the next.
type transaction struct {
	*Coordinator
	Request
	since time.Time
	table *commands.Table
	meta  commands.Request // the wrappers that every part gets
	once  string
	work  commands.Transaction
	alone bool // work is a single command
	v4    bool // see terms
	seed  uint64

	expiring   int         // attempts that have ended with errExpiring
	lagging    shard.Group // of errLagging
	noLoans    bool        // a store.Loan has failed
	reads      int         // attempts that are left without holds
	contended  bool        // its keys are held one group after another
	guesses    bool        // see unheld.go
	unsplit    bool        // a rule has given up
	evaluation *evaluation
	limit      int // of the evaluation's copies, and its share of copyMemory
	rounds     int
	groups     commands.GroupSet
}

// Run executes a request atomically. After an error other than Config.Unavailable, ErrHeld and ErrBusy
// it may have taken effect.
func (c *Coordinator) Run(ctx context.Context, r Request) (Result, error) {
	t := c.newTransaction(r)
	defer t.reserve(ctx, 0)
	if t.guesses = t.mayShare(); t.guesses {
		return t.runShared(ctx)
	}
	return t.repeat(ctx, t.attempt)
}

// repeat makes attempts until one has a result.
func (t *transaction) repeat(ctx context.Context, attempt func(context.Context) (resp.Reply, error)) (Result, error) {
	for c := t.Coordinator; ; {
		stale := c.cfg.Cluster.Map()
		reply, err := attempt(ctx)
		switch {
		case err == errTooLong:
			reply, err = resp.Error("ERR this command is too large for a transaction across Raft groups"+useHashTag), nil
		case err == errOverLimit && t.limit == MaxCopyBytes:
			reply, err = resp.Error(textTooLarge), nil
		case err == errOverLimit:
			err = cmp.Or(t.reserve(ctx, MaxCopyBytes), errAgain)
		case err == errLagging:
			if _, err := t.lagging.ReadIndex(ctx); err != nil {
				return Result{}, c.cfg.Unavailable
			}
			err = errAgain
		case err == errExpiring:
			wait.Sleep(ctx, time.Millisecond<<(2*t.expiring))
			t.expiring, err = t.expiring+1, errAgain
		case t.NoWait && (err == errMoved || err == errTaken && t.reads == 0):
			err = ErrBusy
		case err == errMoved:
			err = cmp.Or(c.cfg.Cluster.AwaitMap(ctx, stale), errAgain)
		}
		if err == nil && t.reads > 0 {
			c.committed.Add(1)
		}
		if err != errAgain && err != errTaken {
			return Result{reply, t.groups}, err
		}
		if ctx.Err() != nil && err == errTaken {
			return Result{}, ErrHeld
		} else if ctx.Err() != nil {
			return Result{}, c.cfg.Unavailable
		}
	}
}

func (c *Coordinator) newTransaction(r Request) *transaction {
	t := &transaction{Coordinator: c, Request: r, since: time.Now(), table: c.cfg.Table(), meta: commands.DecodeRequest(r.Args)}
	t.v4, t.seed = c.isV4(), rand.Uint64()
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
	if spec == nil || spec.Flags&commands.Read == 0 {
		return true
	}
	return t.table.ReadsUnversioned(spec) || t.table.GroupOf(spec) == "scripting" && t.meta.Author != ""
}

func (t *transaction) writes(call commands.Call) bool {
	spec, _ := t.table.Resolve(commands.DecodeRequest(call.Args).Command)
	return spec == nil || spec.Flags&commands.Read == 0
}

// checksExpiry reports whether an attempt may end with errExpiring.
func (t *transaction) checksExpiry() bool { return t.v4 && !t.NoWait && t.expiring < expiryRetries }

// reserve changes the transaction's share of copyMemory.
func (t *transaction) reserve(ctx context.Context, limit int) error {
	t.copies.Release(int64(t.limit))
	if t.limit = 0; limit > 0 && t.copies.Acquire(ctx, int64(limit)) != nil {
		return t.cfg.Unavailable
	}
	t.limit = limit
	return nil
}

// newPlan returns a plan with the watched keys.
func (t *transaction) newPlan() *plan {
	p := &plan{table: t.table, slots: t.cfg.Cluster.Map(), home: t.Home, v4: t.v4, claimed: map[string]bool{}}
	for _, w := range t.work.Watched {
		s := p.hold(w.DB, w.Key)
		s.Watched = append(s.Watched, w)
	}
	return p
}

func (t *transaction) attempt(ctx context.Context) (resp.Reply, error) {
	p := t.newPlan()
	switch {
	case len(t.Preferred) > 0:
		return t.runLaterPop(ctx, p)
	case t.evaluation != nil:
		return t.runEvaluated(ctx, p)
	case t.unsplit || !p.split(t.work.Calls):
		return t.evaluateNext(ctx)
	case len(p.shares) == 0:
		p.share(p.home)
	}
	if t.reads > 0 { // the only probes of reads check slots, which their calls do too
		merges, _ := p.merges(nil)
		parts, err := t.read(ctx, p)
		reply, _ := t.outcome(p, merges).reply(parts)
		return reply, err
	}
	if p.escalate(); t.once == "" && !p.hasProbes() {
		return t.runDirect(ctx, p)
	}
	if t.v4 && t.alone && len(p.shares) == 1 && !p.hasProbes() && !t.contended {
		return t.runOnceInGroup(ctx, p)
	}
	return t.runHeld(ctx, p, func(_ *attempt, probed replies) (*outcome, error) {
		merges, ok := p.merges(probed)
		if !ok {
			t.unsplit = true
			return nil, errAgain
		}
		return t.outcome(p, merges), nil
	})
}

// outcome packs the calls of a plan.
func (t *transaction) outcome(p *plan, merges []merge) *outcome {
	o := &outcome{Merges: merges, Single: t.alone, Once: t.once, SkipNull: t.SkipNull}
	if t.Messages != nil {
		o.messages = append(o.messages, t.Messages())
		p.orderMessages(o.messages[0], t.Events)
	}
	for _, s := range p.shares {
		next := part{Group: s.group}
		if len(s.calls) > 0 {
			r := t.meta
			r.Command = (&commands.Transaction{Calls: s.calls}).Encode(false)
			next.Command = r.Encode()
		}
		if o.Parts = append(o.Parts, next); s.Once != "" {
			o.OnceGroup = s.group
		}
	}
	return o
}

// answer is an outcome with a reply that is known beforehand.
func (t *transaction) answer(p *plan, reply resp.Reply) *outcome {
	o := t.outcome(p, []merge{constantMerge(reply)})
	o.Single = true
	return o
}

// begin starts an attempt that holds keys, once all groups of a plan have leaders. Without that wait, a
// group that is down would have keys held in the others.
func (t *transaction) begin(ctx context.Context, p *plan) (*attempt, error) {
	t.groups = p.groups()
	for slices.ContainsFunc(p.shares, func(s *share) bool { return !t.cfg.HasLeader(s.group) }) {
		if t.NoWait {
			return nil, ErrBusy
		}
		if !wait.Sleep(ctx, leaderPoll) {
			return nil, t.cfg.Unavailable
		}
	}
	a := t.Coordinator.begin(p.shares[len(p.shares)-1].group, t.since)
	a.terms.V4, a.terms.ReadOnly, a.timed = t.v4, t.v4 && !slices.ContainsFunc(t.work.Calls, t.writes), t.v4 && !t.NoWait
	return a, nil
}

func (c *Coordinator) end(a *attempt) {
	if a.end() {
		c.aborted.Add(1)
	}
}

// hold tries several groups at once, unless that has failed before.
func (t *transaction) hold(ctx context.Context, a *attempt, shares []*share) (probed replies, unchanged bool, err error) {
	how := ifFree
	if !t.NoWait && (t.contended || len(shares) == 1) {
		how = inTurn
	}
	probed, unchanged, err = a.hold(ctx, shares, how)
	t.contended = t.contended || err == errTaken
	return probed, unchanged, err
}

// runDirect runs a plan whose calls are known before any key is held.
func (t *transaction) runDirect(ctx context.Context, p *plan) (resp.Reply, error) {
	a, err := t.begin(ctx, p)
	if err != nil {
		return resp.Reply{}, err
	}
	defer t.end(a)
	last, how := len(p.shares)-1, inTurn
	if _, unchanged, err := t.hold(ctx, a, p.shares[:last]); err != nil || !unchanged {
		return resp.NullArray, err
	}
	if t.NoWait {
		how = ifFree
	}
	merges, _ := p.merges(nil)
	p.shares[last].Untorn = t.checksExpiry()
	return a.commit(ctx, p.shares[last], how, t.outcome(p, merges))
}

// runHeld holds all keys of a plan, and commits the outcome that decide makes of its probes.
func (t *transaction) runHeld(ctx context.Context, p *plan, decide func(*attempt, replies) (*outcome, error)) (resp.Reply, error) {
	var recorded ref
	if t.once != "" {
		s := p.shareOfOnce(t.once)
		s.Once, recorded = t.once, s.probeOnce(t.once)
	}
	a, err := t.begin(ctx, p)
	if err != nil {
		return resp.Reply{}, err
	}
	defer t.end(a)
	probed, unchanged, err := t.hold(ctx, a, p.shares)
	if err != nil {
		return resp.Reply{}, err
	}
	if t.once != "" && !commands.IsWrongGroup(probed.at(recorded)) {
		return probed.at(recorded), nil
	}
	var o *outcome
	switch {
	case t.checksExpiry() && a.seen.torn():
		return resp.Reply{}, errExpiring
	case unchanged:
		if o, err = decide(a, probed); err != nil {
			return resp.Reply{}, err
		}
	case t.once == "":
		return resp.NullArray, nil
	default:
		o = t.answer(p, resp.NullArray)
	}
	t.groups = o.groups()
	return a.commit(ctx, &share{group: a.terms.Decider}, entered, o)
}
