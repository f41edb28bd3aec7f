package session

import (
	"bytes"
	"errors"
	"slices"
	"strconv"
	"time"

	"coordd/commands"
	"coordd/resp"
)

// What a client is told when a log fails. None of these may be mistaken for
// one another: client libraries send a command again after CLUSTERDOWN, which
// is right when nothing was changed, and must not after UNKNOWN.
const (
	unknownOutcome = "UNKNOWN the outcome of this write is not known: the leader was lost, or too slow, while committing it; it was applied once or not at all"
	partlyDone     = "UNKNOWN this write was applied to some of its keys only: no leader could be reached for the others"
)

// failure is the one place where an error of a Log becomes a reply; "" for no
// error. A read changes nothing, whatever its error; of a write only the Log's
// own word says that nothing was changed.
func (s *Session) failure(err error, write bool) string {
	switch {
	case err == nil:
		return ""
	case errors.Is(err, errOtherRules):
		return otherRules
	case errors.Is(err, errMoving):
		return stillMoving
	case write && s.isUnknown(err):
		return unknownOutcome
	}
	return NoLeader(s.cfg.RequestTimeout)
}

// NoLeader is the text of the error for who waited so long for a leader.
func NoLeader(waited time.Duration) string {
	seconds := strconv.FormatFloat(waited.Seconds(), 'f', -1, 64)
	return "CLUSTERDOWN no leader has taken it within " + seconds + " s: none could be reached, or it has too much to do; nothing was changed"
}

func (s *Session) isUnknown(err error) bool {
	return !errors.Is(err, s.cfg.Unavailable) && !errors.Is(err, errOtherRules) && !errors.Is(err, errMoving)
}

// reply appends the reply of one step, in the client's protocol.
func (s *Session) reply(r *run, st *step) {
	switch {
	case st.said != "":
		s.write(r, st.spec, resp.Reply{Kind: resp.Kind(st.said[0]), Str: st.said[1:]})
		return
	case st.many != nil:
		s.writeView(r, st.spec, st.many.gather(s, r))
		return
	}
	sh := &r.shares[st.share]
	if text := s.failure(sh.err, st.spec.Flags&commands.Write != 0); text != "" {
		s.write(r, st.spec, resp.Error(text))
		return
	}
	if !sh.writes {
		s.wrongInside(r, st.queue, sh.views[st.call-sh.from].Elems)
		s.writeView(r, st.spec, sh.views[st.call-sh.from])
		return
	}
	wire := sh.replies[st.call-sh.from]
	s.writeWire(r, st.spec, wire)
	if len(st.queue) > 0 && bytes.Contains(wire, []byte("\r\n-")) {
		s.wrongInside(r, st.queue, r.answer(st.callRef).Elems)
	}
}

// writeWire is write for a reply in resp.Wire form.
func (s *Session) writeWire(r *run, spec *commands.Spec, wire []byte) {
	r.served++
	from := len(r.out)
	r.out = resp.Transcode(slices.Grow(r.out, len(wire)), wire, s.state.Proto)
	if wire[0] == '-' {
		r.failed++
		s.wrong(r, spec, string(wire[1:]))
	}
	if s.state.Quiet != commands.Loud {
		s.hush(r, from)
	} else if len(wire) >= 2*sendAt {
		s.sendLarge(r)
	}
}

// write appends a reply; spec is the command's, nil if it did not pass the gates.
func (s *Session) write(r *run, spec *commands.Spec, reply resp.Reply) {
	r.served++
	from := len(r.out)
	if s.state.Quiet == commands.Loud {
		r.out = reply.Append(r.out, s.state.Proto)
	}
	if reply.IsError() {
		r.failed++
		s.wrong(r, spec, reply.Str)
	}
	if s.state.Quiet != commands.Loud {
		s.hush(r, from)
		r.out = appendPushes(r.out, reply, s.state.Proto)
	}
}

// appendPushes appends the subscription confirmations in a reply, or in EXEC's array.
// CLIENT REPLY does not suppress them.
func appendPushes(out []byte, reply resp.Reply, proto resp.Proto) []byte {
	if reply.Kind == resp.PushKind {
		return reply.Append(out, proto)
	}
	for _, elem := range reply.Elems {
		out = appendPushes(out, elem, proto)
	}
	return out
}

// hush takes back the reply that begins at from: the client has said CLIENT
// REPLY OFF or SKIP, the latter being over after the command that follows it.
func (s *Session) hush(r *run, from int) {
	r.out = r.out[:from]
	next := s.state.Quiet
	switch next {
	case commands.QuietForTwo:
		next = commands.QuietForOne
	case commands.QuietForOne:
		next = commands.Loud
	}
	if next != s.state.Quiet {
		s.client.Change(func(state *commands.ClientState) { state.Quiet = next })
		s.state.Quiet = next
	}
}

// answer is the reply to one call, whichever way the group has given it.
func (r *run) answer(ref callRef) resp.Reply {
	sh := &r.shares[ref.share]
	switch {
	case !sh.ran(ref.call):
		return commands.WrongGroup()
	case sh.writes:
		return parseLogReply(sh.replies[ref.call-sh.from])
	}
	return sh.views[ref.call-sh.from]
}

func parseLogReply(wire []byte) resp.Reply {
	reply, _, err := resp.ParseDeep(wire)
	if err != nil {
		panic("session: a reply of the log does not parse: " + err.Error())
	}
	return reply
}
