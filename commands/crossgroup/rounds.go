package crossgroup

import (
	"cmp"
	"context"
	"slices"
	"time"

	"coordd/commands"
	"coordd/resp"
)

// evaluateNext makes the following attempts evaluate the transaction, or refuses it.
func (t *transaction) evaluateNext(ctx context.Context) (refusal resp.Reply, err error) {
	t.evaluation = newEvaluation(t.table)
	if refusal = t.evaluation.addAll(t.work.Calls, t.Home); refusal.IsError() {
		return refusal, nil
	}
	return refusal, cmp.Or(t.reserve(ctx, smallCopies), errAgain)
}

// runEvaluated is one attempt at a transaction that runs on copies.
func (t *transaction) runEvaluated(ctx context.Context, p *plan) (resp.Reply, error) {
	e := t.evaluation
	if t.rounds > MaxRounds && t.reads > 0 { // without holds, others may have changed which keys it reaches
		t.rounds, t.reads = 0, 0
		return t.evaluateNext(ctx)
	}
	e.restart(t.reads > 0)
	t.chooseUnheld(p)
	probes := e.order(p, t.limit, t.mayBorrow)
	withKeyless := t.probeKeyless(p)
	if t.reads == 0 {
		p.escalate()
		return t.runHeld(ctx, p, func(a *attempt, probed replies) (*outcome, error) {
			reply, err := t.runRounds(ctx, a, p, probes, probed)
			if err != nil {
				return nil, err
			}
			return t.answer(p, withKeyless(reply, probed)), nil
		})
	}
	for _, s := range p.shares {
		s.calls = s.Probes
	}
	copies, err := t.read(ctx, p)
	if err != nil {
		return resp.Reply{}, err
	}
	r, err := t.evaluate(ctx, probes, copies)
	if err == nil && !e.complete() {
		err = errAgain
	}
	return withKeyless(r.reply, copies), err
}

// probeKeyless has a group answer the reads without keys, such as FUNCTION LIST, whose state is not
// copied. Its result puts their replies into that of the transaction.
func (t *transaction) probeKeyless(p *plan) func(reply resp.Reply, probed replies) resp.Reply {
	probes := map[int]ref{}
	for i, call := range t.work.Calls {
		if c := parse(t.table, call); !t.alone && !t.writes(call) && len(c.keys) == 0 && !t.table.RunsProgram(c.spec, c.args) {
			probes[i] = p.share(p.home).probe(c.DB, append([]string{partName, ""}, c.args...)...)
		}
	}
	return func(reply resp.Reply, probed replies) resp.Reply {
		for i, e := range reply.Elems {
			if r, ok := probes[i]; ok && !e.IsError() {
				reply.Elems[i] = probed.at(r)
			}
		}
		return reply
	}
}

// runRounds evaluates a transaction until it has all its keys. Those so far stay held, or other clients
// could change which further ones it needs.
func (t *transaction) runRounds(ctx context.Context, a *attempt, p *plan, probes []ref, probed replies) (resp.Reply, error) {
	e, began := t.evaluation, time.Now()
	probes, err := t.readUnheld(ctx, a, p, probes, probed)
	if err != nil {
		return resp.Reply{}, err
	}
	for round := 0; ; round++ {
		if round == MaxRounds && t.v4 { // as slow as a long script
			defer t.pauseLeasesIfSlow()()
		}
		r, err := t.evaluate(ctx, probes, probed)
		if err == nil && e.complete() {
			_, err = e.writeBack(p, r, t.Events)
		}
		if err == nil && round == 0 {
			err = t.checkUnheld(t.contended)
		}
		switch {
		case err != nil:
			return resp.Reply{}, err
		case e.complete():
			return r.reply, nil
		case round >= MaxRounds && time.Since(began) > t.cfg.RequestTimeout*3/4:
			return resp.Error(textTooManyRounds), nil
		}
		if probes, probed, err = t.extend(ctx, a, p); err != nil {
			return resp.Reply{}, err
		}
	}
}

// extend holds and copies the further keys that an evaluation has reached.
func (t *transaction) extend(ctx context.Context, a *attempt, p *plan) (probes []ref, probed replies, err error) {
	more := &plan{slots: p.slots, home: p.home, claimed: p.claimed}
	probes = t.evaluation.order(more, t.limit, t.mayBorrow)
	if t.v4 && len(p.claimed) > manyKeys && !slices.ContainsFunc(p.shares, func(s *share) bool { return s.All }) {
		return nil, nil, errAgain // see escalate
	}
	if probed, _, err = a.hold(ctx, more.shares, extending); err != nil {
		t.contended = true
		return nil, nil, err
	}
	for _, s := range more.shares {
		p.share(s.group)
	}
	return probes, probed, nil
}

// withCopies gives the evaluation further copies, and calls run when it may use the CPU.
func (t *transaction) withCopies(ctx context.Context, probes []ref, copies replies, run func()) error {
	if err := t.evaluation.accept(probes, copies, t.limit, func(group int, s *stateCopy) error { return t.borrow(ctx, group, s) }); err != nil {
		return err
	}
	if t.running.Acquire(ctx, 1) != nil {
		return t.cfg.Unavailable
	}
	defer t.running.Release(1)
	if t.v4 && t.reads == 0 {
		defer t.pauseLeasesIfSlow()()
	}
	t.evaluation.rewind()
	run()
	return nil
}

// evaluate runs one round with further copies.
func (t *transaction) evaluate(ctx context.Context, probes []ref, copies replies) (r result, err error) {
	e, request := t.evaluation, t.meta
	if request.Origin = t.cfg.ScriptOrigin; t.alone {
		request.Command = t.work.Calls[0].Args
	} else {
		request.Command = (&commands.Transaction{Calls: t.work.Calls}).Encode(false)
	}
	run := commands.ScratchRun{Seed: t.seed, Budget: t.cfg.Budget(), Call: commands.Call{DB: t.DB, Args: request.Encode()}}
	err = t.withCopies(ctx, probes, copies, func() {
		if r = e.run(run); e.complete() {
			t.report(&r.effects)
		} else {
			t.rounds++
		}
	})
	return r, err
}

// report passes on the effects of a command that has had all its keys.
func (t *transaction) report(effects *commands.Effects) {
	for _, effect := range effects.Emitted {
		if reads, ok := effect.(commands.ScriptReads); ok && t.ScriptReads != nil {
			t.ScriptReads(reads)
		}
	}
	if t.cfg.Evaluated != nil {
		t.cfg.Evaluated(effects)
	}
}

func (t *transaction) mayBorrow(group int) bool {
	return t.v4 && !t.noLoans && t.cfg.Cluster.Group(group).Engine() != nil
}

// borrow takes a value that its group has left out of a copy from this node's replica.
func (t *transaction) borrow(ctx context.Context, group int, s *stateCopy) error {
	g, ok := t.cfg.Cluster.Group(group), false
	if t.reads == 0 {
		ctx, cancel := context.WithTimeout(ctx, maxLocalWait)
		defer cancel()
		if _, err := g.ReadIndex(ctx); err != nil { // the replica must have applied the hold
			t.lagging = g
			return errLagging
		}
	}
	if e := g.Engine(); e != nil {
		s.loan, ok = e.Lend(s.DB, s.Name, s.Version)
	}
	switch {
	case ok:
		return nil
	case t.reads > 0:
		t.reads--
	default:
		t.noLoans = true
	}
	return errTaken
}
