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
	if t.evaluation, refusal = newEvaluation(t.table, t.work.Calls); refusal.IsError() {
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
	for round := 0; ; round++ {
		if round == MaxRounds && t.v4 { // as slow as a long script
			defer t.pauseLeasesIfSlow()()
		}
		r, err := t.evaluate(ctx, probes, probed)
		switch {
		case err != nil:
			return resp.Reply{}, err
		case e.complete():
			return r.reply, e.writeBack(p, r, t.Events)
		case round >= MaxRounds && time.Since(began) > t.cfg.RequestTimeout*3/4:
			return resp.Error(textTooManyRounds), nil
		}
		more := &plan{slots: p.slots, home: p.home, claimed: p.claimed}
		if probes = e.order(more, t.limit, t.mayBorrow); t.v4 && len(p.claimed) > manyKeys && !slices.ContainsFunc(p.shares, func(s *share) bool { return s.All }) {
			return resp.Reply{}, errAgain // see escalate
		}
		if probed, _, err = a.hold(ctx, more.shares, extending); err != nil {
			t.contended = true
			return resp.Reply{}, err
		}
		for _, s := range more.shares {
			p.share(s.group)
		}
	}
}

// evaluate runs one round with further copies.
func (t *transaction) evaluate(ctx context.Context, probes []ref, copies replies) (result, error) {
	e := t.evaluation
	if err := e.accept(probes, copies, t.limit, func(group int, s *stateCopy) error { return t.borrow(ctx, group, s) }); err != nil {
		return result{}, err
	}
	if t.running.Acquire(ctx, 1) != nil {
		return result{}, t.cfg.Unavailable
	}
	defer t.running.Release(1)
	if t.v4 && t.reads == 0 {
		defer t.pauseLeasesIfSlow()()
	}
	request := t.meta
	if request.Origin = t.cfg.ScriptOrigin; t.alone {
		request.Command = t.work.Calls[0].Args
	} else {
		request.Command = (&commands.Transaction{Calls: t.work.Calls}).Encode(false)
	}
	r := e.run(commands.ScratchRun{Seed: t.seed, Budget: t.cfg.Budget(), Call: commands.Call{DB: t.DB, Args: request.Encode()}})
	if !e.complete() {
		t.rounds++
		return r, nil
	}
	for _, effect := range r.effects.Emitted {
		if reads, ok := effect.(commands.ScriptReads); ok && t.ScriptReads != nil {
			t.ScriptReads(reads)
		}
	}
	if t.cfg.Evaluated != nil {
		t.cfg.Evaluated(&r.effects)
	}
	return r, nil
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
