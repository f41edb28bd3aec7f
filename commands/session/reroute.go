package session

import (
	"context"
	"errors"
	"slices"
	"time"

	"coordd/commands"
	"coordd/internal/slots"
	"coordd/resp"
	"coordd/ring"
)

// A group refuses commands for slots that it does not serve. Only that refusal proves that
// a write was not applied, so nothing else is ever sent to a second group.
//
// A run proceeds in rounds. Each round routes what is left, in pipeline order, by one map,
// so all commands on a slot reach one group in their order.

// errMoving says that no group served a slot within the request timeout.
var errMoving = errors.New("session: the slot is still moving")

const (
	stillMoving = "CLUSTERDOWN the slot did not finish moving to another group within the request timeout; nothing was changed"
	overtaken   = "TRYAGAIN the slot moved while the pipeline was running; this command was not run"
)

// rerouter is a gatherer whose calls can be refused.
type rerouter interface {
	// collect takes the replies of a round and reports whether work is left.
	collect(r *run) (unfinished bool)
	// reroute adds that work to the next round.
	reroute(s *Session, r *run)
}

// moveWait is the state of one request that waits for slots to move.
type moveWait struct {
	deadline time.Time
	repeats  int // attempts that the current map has failed
}

// awaitMove prepares another attempt after a refusal. A refusal normally means that a new
// map is coming, so attempts with the same map back off.
func (s *Session) awaitMove(w *moveWait) error {
	if w.deadline.IsZero() {
		w.deadline = time.Now().Add(s.cfg.RequestTimeout)
	}
	ctx, cancel := context.WithDeadline(context.Background(), w.deadline)
	defer cancel()
	stale := s.layout.Map
	for range 1 << w.repeats {
		if ctx.Err() != nil || s.cfg.Cluster.AwaitMap(ctx, stale) != nil {
			return errMoving
		}
		if s.layout = s.h.currentLayout(); s.layout.Map != stale {
			w.repeats = 0
			return nil
		}
	}
	w.repeats++
	return nil
}

// rerouteRest runs another round for the steps that are refused or have not run.
func (s *Session) rerouteRest(r *run, wait *moveWait) {
	for i := range r.shares {
		r.shares[i].abandoned = true
	}
	r.collect()
	r.failOvertaken()
	err := s.awaitMove(wait)
	r.nextRound()
	number := r.number
	for i := r.answered; i < len(r.steps); i++ {
		r.number = r.steps[i].number
		s.reroute(r, &r.steps[i])
	}
	r.number = number
	if err != nil {
		for i := r.round; i < len(r.shares); i++ {
			r.shares[i].err = err
		}
		return
	}
	if s.cfg.Subscriptions != nil {
		s.cfg.Subscriptions.Flush() // earlier subscriptions reach the new owner first
	}
	s.handOver(r)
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
		return r.refused(st.callRef)
	}
	many, ok := st.many.(rerouter)
	return ok && many.collect(r)
}

func (st *step) isSingle() bool { return st.said == "" && st.many == nil }

// refused reports whether a group has refused a call, or some of its keys, or has not run it.
func (r *run) refused(ref callRef) bool {
	switch sh := &r.shares[ref.share]; {
	case sh.err != nil:
		return false
	case !sh.ran(ref.call):
		return true
	case sh.v1:
		return false
	case sh.writes:
		wire := sh.replies[ref.call-sh.from]
		return commands.IsWrongGroupWire(wire) || r.partlyRefused(ref) ||
			commands.IsUnconfirmedLeaseWire(wire) && sh.calls[ref.call].spec.Name == commands.LeaseAsName
	default:
		return commands.IsWrongGroup(sh.views[ref.call-sh.from])
	}
}

// partlyRefused reports whether DEL or a similar command ran on only some of its keys.
// Its reply is then that of commands.SlotsName.
func (r *run) partlyRefused(ref callRef) bool {
	const counts = commands.MultiShard | commands.AggSum
	sh := &r.shares[ref.share]
	return sh.writes && sh.calls[ref.call].spec.Flags&counts == counts && sh.ran(ref.call) &&
		resp.Kind(sh.replies[ref.call-sh.from][0]) == resp.ArrayKind
}

// reroute adds what is left of a step to the next round.
func (s *Session) reroute(r *run, st *step) {
	if many, ok := st.many.(rerouter); ok {
		many.reroute(s, r)
	}
	if !st.isSingle() || !r.refused(st.callRef) {
		return
	}
	switch c := r.shares[st.share].calls[st.call]; {
	case r.partlyRefused(st.callRef):
		p := newByKey(st.spec, st.args)
		p.sent, p.left = []part{{callRef: st.callRef, keys: p.left}}, nil
		p.collect(r)
		p.reroute(s, r)
		st.many = p
	case st.spec.Name == "lease|do": // with one group it was sent without confirmation
		if refusal := s.leaseRefusal(st.spec, st.args); refusal.IsError() {
			st.said = "-" + refusal.Str
		} else if spec, args := s.judged(st.spec, st.args, false); !s.place(r, st, spec, args) {
			st.said = "-" + crossSlot
		}
	case st.spec.Flags&commands.Internal != 0: // EXEC
		if group, one := s.groupOfTransaction(st.queue, st.watched); one {
			st.callRef = r.add(group, c.spec, c.args)
		} else {
			st.said = "-" + crossSlot
		}
	case !s.place(r, st, c.spec, c.args):
		st.said = "-" + crossSlot
	}
}

// failOvertaken fails each refused command after which its group ran another on one of
// the same slots, since a retry would reverse their order. Either a move has separated
// the command's keys, or its slot came back to the group in the middle of the batch.
func (r *run) failOvertaken() {
	var ran slots.Set // by later commands of this round
	steps := r.steps[r.answered:]
	for i := range slices.Backward(steps) {
		st := &steps[i]
		if p, ok := st.many.(interface{ ranInRound(*run) slots.Set }); ok {
			ran = ran.Union(p.ranInRound(r))
		}
		if !st.isSingle() || st.share < r.round || !r.shares[st.share].writes || r.shares[st.share].err != nil {
			continue
		}
		switch used := st.slots(); {
		case !r.refused(st.callRef):
			ran = ran.Union(used)
		case r.partlyRefused(st.callRef):
			covered, _ := unwrap(r.answer(st.callRef))
			ran = ran.Union(used.Intersect(covered))
		case used.Intersect(ran).Len() == 0:
		case used.Len() > 1:
			st.said = "-" + crossSlot
		default:
			st.said = "-" + overtaken
		}
	}
}

// slots returns the slots of the keys that a step names.
func (st *step) slots() (used slots.Set) {
	for _, w := range st.watched {
		used.Add(ring.SlotOf(w.Key))
	}
	for _, q := range append([]queued{{spec: st.spec, args: st.args}}, st.queue...) {
		for i := range q.spec.Keys.In(q.args) {
			used.Add(ring.SlotOf(q.args[i]))
		}
	}
	return used
}
