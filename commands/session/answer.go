package session

import (
	"bytes"
	"time"

	"coordd/commands"
	"coordd/commands/session/internal/output"
	"coordd/commands/trait"
	"coordd/resp"
)

// execute runs the run on its groups, and writes the replies in the order of the
// commands. The run is empty afterwards.
func (s *Session) execute(r *run) {
	if len(r.steps) == 0 {
		return
	}
	proposals := 0
	for g := range r.shares {
		if r.shares[g].writes {
			proposals++
		}
	}
	if r.crosses || r.needsOrder() {
		proposals = 0 // their number is not known
	}
	s.turn.PassWhenQueued(r.steps[len(r.steps)-1].number, proposals)
	r.start()
	var wait retry
	for before := 0; !s.answer(r, true); before = r.answered {
		if r.answered > before { // the client may have been slow to read
			wait.Deadline, wait.held = time.Time{}, nil
		}
		s.rerouteRest(r, &wait)
	}
}

// answer writes the replies of a run and empties it. It returns false at a step that must be
// rerouted. Only if mayWait is set are long replies sent on the way.
func (s *Session) answer(r *run, mayWait bool) bool {
	for stopped := r.firstStopped(); r.answered < len(r.steps); r.answered++ {
		st := &r.steps[r.answered]
		if stopped >= 0 && r.shares[stopped].rest()[0].number <= st.number {
			r.executeThrough(st, true)
			stopped = r.firstStopped()
		}
		if _, crosses := st.many.(*crossing); crosses && r.executeStretch() {
			stopped = r.firstStopped()
		}
		if r.unfinished(st) {
			return false
		}
		if s.state.Tracking.On && st.spec != nil && st.spec.Is(trait.Flushes) {
			r.out.Follow(st.number) // as in Redis, this invalidation comes before its reply
		} else if s.state.Told() {
			r.out.Follow(st.number - 1)
		}
		if st.counted() {
			r.stats.Count(st.spec)
		}
		s.reply(r, st)
		if st.many = nil; mayWait && r.out.Buffered() >= output.SendAt {
			r.out.Flush()
		}
	}
	r.out.Follow(r.steps[len(r.steps)-1].number)
	r.report()
	s.replies.Release(s.replies.Held())
	r.reset()
	return true
}

// reply writes the reply of one step.
func (s *Session) reply(r *run, st *step) {
	switch {
	case st.line != "":
		r.out.Write(st.spec, resp.Reply{Kind: resp.Kind(st.line[0]), Str: st.line[1:]})
		return
	case st.many != nil:
		r.out.WriteView(st.spec, st.many.Gather())
		return
	}
	switch sh := &r.shares[st.Share]; {
	case sh.err != nil:
		r.out.Write(st.spec, s.node.failures().Reply(sh.err, st.spec.Flags&commands.Write != 0))
	case !sh.writes:
		r.stats.ErrorsInside(st.tx.Queue, sh.views[st.Call-sh.from].Elems)
		r.out.WriteView(st.spec, sh.views[st.Call-sh.from])
	default:
		wire := sh.replies[st.Call-sh.from]
		if r.out.WriteWire(st.spec, wire); len(st.tx.Queue) > 0 && bytes.Contains(wire, []byte("\r\n-")) {
			r.stats.ErrorsInside(st.tx.Queue, parseLogReply(wire).Elems)
		}
	}
}
