package session

import (
	"math"
	"slices"

	"coordd/commands"
	"coordd/commands/session/internal/fanout"
	"coordd/commands/session/internal/routing"
	"coordd/commands/session/internal/txn"
	"coordd/commands/trait"
	"coordd/internal/slots"
	"coordd/resp"
	"coordd/ring"
)

// A group refuses commands for slots that it does not serve, for held keys, and scripts that need other
// groups. Only a refusal proves that a write was not applied, so nothing else is ever sent again.
//
// A run proceeds in rounds. Each round routes what is left, in pipeline order, by one map,
// so all commands on a slot reach one group in their order.

const overtaken = "TRYAGAIN the slot moved while the pipeline was running; this command was not run"

// rerouteRest runs another round for the steps that are refused or have not run.
func (s *Session) rerouteRest(r *run, wait *retry) {
	group, refusal := r.firstRefusal()
	for i := range r.shares {
		r.shares[i].abandoned = true
	}
	r.collect()
	r.failOvertaken()
	err := wait.await(&s.exec, group, refusal)
	defer wait.leave()
	r.NextRound()
	number, once := r.number, r.once
	for i := r.answered; i < len(r.steps); i++ {
		r.number, r.once = r.steps[i].number, r.steps[i].once
		s.reroute(r, &r.steps[i])
	}
	r.number, r.once = number, once
	if err != nil {
		for i := r.round; i < len(r.shares); i++ {
			r.shares[i].err = err
		}
		return
	}
	s.node.PubSub.Flush() // earlier subscriptions reach the new owner first
	r.start()
	r.executeThrough(&r.steps[r.answered], false)
}

// firstRefusal returns the refusal of the earliest call that has one, and its group.
func (r *run) firstRefusal() (group int, refusal resp.Reply) {
	first := uint64(math.MaxUint64)
	for i := r.round; i < len(r.shares); i++ {
		sh := &r.shares[i]
		at := max(slices.IndexFunc(sh.replies, commands.IsWrongGroupWire), slices.IndexFunc(sh.views, commands.IsWrongGroup))
		if at >= 0 && sh.calls[sh.from+at].number < first {
			first, group, refusal = sh.calls[sh.from+at].number, sh.group, r.Result(fanout.Ref{Share: i, Call: sh.from + at}).Reply
		}
	}
	return group, refusal
}

// reroute adds what is left of a step to the next round.
func (s *Session) reroute(r *run, st *step) {
	if many, ok := st.many.(fanout.Rerouter); ok {
		many.Reroute()
	}
	if !st.isSingle() || !r.refused(st.Ref) {
		return
	}
	failure, spans := commands.SpansFailure(r.Result(st.Ref).Reply)
	switch c := r.shares[st.Share].calls[st.Call]; {
	case spans && s.mayCrossWith(&st.tx):
		r.cross(st, c.spec, c.args)
	case spans:
		r.failStep(st, failure)
	case r.partlyRefused(st.Ref):
		st.many = s.fanout.SplitByKey(r, st.spec, st.args, &st.Ref)
	case isRefusal(c.spec):
		st.Ref = r.Add(s.router.Owner(st.once.Slot), c.spec, c.args)
	case st.spec.Is(trait.LeaseDo): // with one group it was sent without confirmation
		if refusal, err := s.confirmLease(st.spec, st.args); err != nil {
			st.fail(s.node.failures().Reply(err, false).Str)
		} else if refusal.IsError() {
			r.failStep(st, refusal.Str)
		} else if spec, args := s.auth.wrap(s.auth.judge, st.spec, st.args, false); !s.place(r, st, spec, args) {
			st.fail(routing.CrossSlot)
		}
	case st.spec.Flags&commands.Internal != 0: // EXEC
		if group, possible := s.placeTransaction(r, &st.tx); possible {
			r.addTo(st, group, c.spec, c.args)
		} else {
			r.failStep(st, routing.CrossSlot)
		}
	case !s.place(r, st, c.spec, c.args):
		st.fail(routing.CrossSlot)
	}
}

// failStep answers a step with an error, or with the record of its ONCE.
func (r *run) failStep(st *step, text string) {
	if st.once == nil {
		st.fail(text)
		return
	}
	spec, args := refusalCommand(r.exec.node.Table, text)
	st.Ref = r.Add(r.exec.router.Owner(st.once.Slot), spec, args)
}

// collect reports whether the last round has left work.
func (r *run) collect() (unfinished bool) {
	for i := r.answered; i < len(r.steps); i++ {
		unfinished = r.unfinished(&r.steps[i]) || unfinished
	}
	return unfinished
}

// unfinished is collect for one step.
func (r *run) unfinished(st *step) bool {
	if st.isSingle() {
		return r.refused(st.Ref)
	}
	many, ok := st.many.(fanout.Rerouter)
	return ok && many.Collect()
}

// refused reports whether a group has refused a call, or some of its keys, or has not run it.
func (r *run) refused(ref fanout.Ref) bool {
	switch sh := &r.shares[ref.Share]; {
	case sh.err != nil:
		return false
	case !sh.ran(ref.Call):
		return true
	case sh.v1:
		return false
	case sh.writes:
		wire := sh.replies[ref.Call-sh.from]
		return commands.IsWrongGroupWire(wire) || r.partlyRefused(ref) ||
			commands.IsUnconfirmedLeaseWire(wire) && commands.DecodeRequest(sh.calls[ref.Call].args).LeaseUser != nil
	default:
		return commands.IsWrongGroup(sh.views[ref.Call-sh.from])
	}
}

// partlyRefused reports whether DEL or a similar command ran on only some of its keys.
// Its reply is then that of commands.SlotsName.
func (r *run) partlyRefused(ref fanout.Ref) bool {
	const counts = commands.MultiShard | commands.AggSum
	sh := &r.shares[ref.Share]
	return sh.writes && sh.calls[ref.Call].spec.Flags&counts == counts && sh.ran(ref.Call) &&
		resp.Kind(sh.replies[ref.Call-sh.from][0]) == resp.ArrayKind
}

// failOvertaken fails each refused command after which its group ran another on one of
// the same slots, since a retry would reverse their order. Either a move has separated
// the command's keys, or its slot came back to the group in the middle of the batch.
func (r *run) failOvertaken() {
	var ran slots.Set // by later commands of this round
	steps := r.steps[r.answered:]
	for i := range slices.Backward(steps) {
		st := &steps[i]
		if p, ok := st.many.(interface{ RanInRound() slots.Set }); ok {
			ran = ran.Union(p.RanInRound())
		}
		if !st.isSingle() || st.Share < r.round || !r.shares[st.Share].writes || r.shares[st.Share].err != nil {
			continue
		}
		switch used := st.slots(); {
		case !r.refused(st.Ref):
			ran = ran.Union(used)
		case r.partlyRefused(st.Ref):
			covered, _ := fanout.Unwrap(r.Result(st.Ref).Reply)
			ran = ran.Union(used.Intersect(covered))
		case used.Intersect(ran).Len() == 0:
		case used.Len() > 1 && st.once == nil:
			st.fail(routing.CrossSlot)
		default:
			st.fail(overtaken)
		}
	}
}

// slots returns the slots of the keys that a step names.
func (st *step) slots() (used slots.Set) {
	for _, w := range st.tx.Watched {
		used.Add(ring.SlotOf(w.Key))
	}
	for _, q := range append([]txn.Command{{Spec: st.spec, Args: st.args}}, st.tx.Queue...) {
		for i := range q.Spec.Keys.In(q.Args) {
			used.Add(ring.SlotOf(q.Args[i]))
		}
	}
	return used
}

// followUp is a call to one group whose reply the session completes. It must be the only step
// of its run.
type followUp struct {
	run      *run
	ref      fanout.Ref
	resend   func() (ref fanout.Ref, one bool)
	complete func(fanout.Result) resp.Reply
	across   func(failure string) fanout.Result // runs it in several groups, or fails

	separated string // the failure, once it needs several groups
}

func (f *followUp) Collect() bool { return f.separated == "" && f.run.refused(f.ref) }

func (f *followUp) Reroute() {
	var spans, one bool
	if f.across != nil {
		if f.separated, spans = commands.SpansFailure(f.run.Result(f.ref).Reply); spans {
			return
		}
	}
	if f.ref, one = f.resend(); !one {
		f.separated = routing.CrossSlot
	}
}

func (f *followUp) Gather() resp.Reply {
	if f.separated != "" {
		return f.complete(f.across(f.separated))
	}
	return f.complete(f.run.Result(f.ref))
}
