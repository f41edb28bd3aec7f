package session

import (
	"slices"
	"time"

	"coordd/commands"
	"coordd/resp"
)

// A share runs in chunks, each when the client has been sent the replies before
// it. So a pipeline holds a bounded amount of memory, however large its replies are.

// largeReply is the memory in bytes from which replies are counted in Handler.replies, and
// after which a chunk of reads ends.
const largeReply = 64 << 10

// noReplyMemory is the reply to a read whose wait for Handler.replies has timed out.
const noReplyMemory = "OOM large replies to other clients use all of 'request-max-memory'; this command was not run"

// carryOut does what is in the run, all groups side by side, and writes the
// replies in the order of the commands. The run is empty afterwards.
func (s *Session) carryOut(r *run) {
	if len(r.steps) == 0 {
		return
	}
	s.passTurnWhenQueued(r)
	s.handOver(r)
	var wait moveWait
	for before := 0; !s.answer(r, true); before = r.answered {
		if r.answered > before { // the client may have taken its time
			wait.deadline = time.Time{}
		}
		s.rerouteRest(r, &wait)
	}
}

// answer writes the replies of a run and empties it. It returns false at a step that must be
// rerouted. Only if mayWait is set are long replies sent on the way.
func (s *Session) answer(r *run, mayWait bool) bool {
	for stopped := r.firstStopped(); r.answered < len(r.steps); r.answered++ {
		st := &r.steps[r.answered]
		for stopped >= 0 && r.shares[stopped].rest()[0].number <= st.number {
			s.resumeShare(&r.shares[stopped], r.gone)
			stopped = r.firstStopped()
		}
		if r.unfinished(st) {
			return false
		}
		if s.follow(r, st.number-1); s.state.Tracking.On && st.spec != nil && (st.spec.Name == "flushdb" || st.spec.Name == "flushall") {
			s.follow(r, st.number) // as in Redis, this invalidation comes before its reply
		}
		r.tallyStep(st)
		s.reply(r, st)
		if st.many = nil; mayWait && len(r.out) >= sendAt {
			n := len(r.out)
			s.send(r)
			s.flush(r, n)
		}
	}
	r.out = s.client.Follow(r.out, r.steps[len(r.steps)-1].number)
	s.fold(r)
	s.replies.Release(s.replies.Held())
	r.reset()
	return true
}

// flush waits until the client has taken the last n bytes.
func (s *Session) flush(r *run, n int) {
	r.gone = s.replies.Send(n, s.wire.Flush) != nil
}

// firstStopped returns the index of the share with the earliest call that has not run, or -1.
func (r *run) firstStopped() int {
	first := -1
	for i := range r.shares {
		if sh := &r.shares[i]; sh.stopped() && (first < 0 || sh.rest()[0].number < r.shares[first].rest()[0].number) {
			first = i
		}
	}
	return first
}

// resumeShare replaces a share's chunk, which has been answered, by the next one. gone says
// that nobody will get the replies.
func (s *Session) resumeShare(sh *share, gone bool) {
	rest := sh.rest()
	s.replies.Release(sh.held)
	clear(sh.views)
	clear(sh.replies)
	sh.from, sh.views, sh.replies, sh.held = len(sh.calls)-len(rest), sh.views[:0], sh.replies[:0], 0
	sh.resumed = true
	if sh.writes {
		sh.confirmed, sh.asked = false, false
	}
	sh.writes = rest[0].writes() || sh.writes && sh.outcome&commands.StoppedAtRead == 0
	if gone && !slices.ContainsFunc(rest, call.writes) {
		sh.err = s.cfg.Unavailable
		return
	}
	if needs := sh.needs; needs > 0 {
		if sh.needs = 0; !s.replies.Wait(s.requestContext(), needs) {
			sh.refuseNext(noReplyMemory)
			return
		}
		defer s.replies.Release(needs)
	}
	s.do(sh)
}

// refuseNext makes a chunk that answers the next command with an error.
func (sh *share) refuseNext(text string) {
	for rest := sh.rest(); sh.stopped() && sh.rest()[0].number == rest[0].number; {
		if sh.writes {
			sh.replies = append(sh.replies, resp.Error(text).Append(nil, resp.Wire))
		} else {
			sh.views = append(sh.views, resp.Error(text))
		}
	}
}

// hold counts the memory of a chunk that cannot be made again.
func (s *Session) hold(sh *share, bytes int) {
	if bytes >= largeReply {
		s.replies.Force(bytes)
		sh.held += bytes
	}
}

// measure returns about how many bytes a reply takes in memory and on the wire.
func measure(reply *resp.Reply) (memory, wire int) {
	const head = 6 // of the shortest element on the wire
	memory, wire = commands.ReplyElementBytes+len(reply.Str), head+len(reply.Str)
	for i := range reply.Elems {
		m, w := measure(&reply.Elems[i])
		memory, wire = memory+m, wire+w
	}
	return memory, wire
}

// writeView is write for a reply that may be too large to encode at once.
func (s *Session) writeView(r *run, spec *commands.Spec, reply resp.Reply) {
	memory, size := measure(&reply)
	if size < 2*sendAt || reply.IsError() || s.state.Quiet != commands.Loud {
		s.write(r, spec, reply)
		return
	}
	r.served++
	s.streamView(r, reply, memory, size)
}

// streamView is a function of its own so that small replies do not escape to the heap.
func (s *Session) streamView(r *run, reply resp.Reply, memory, size int) {
	s.writeInParts(r, memory, size, func(send func([]byte) []byte) {
		r.out = send(reply.AppendInParts(r.out, s.state.Proto, sendAt, send))
	})
}

// sendLarge passes r.out, which ends with a large reply, to the client without another copy.
func (s *Session) sendLarge(r *run) {
	out := r.out
	r.out = nil
	s.writeInParts(r, len(out), len(out), func(send func([]byte) []byte) {
		for part := range slices.Chunk(out, 4*sendAt) {
			send(part)
		}
	})
}

// writeInParts calls write with a function that sends a part of a reply and empties its buffer.
func (s *Session) writeInParts(r *run, memory, size int, write func(send func([]byte) []byte)) {
	if s.replies.Held() == 0 {
		s.replies.Force(memory)
		defer s.replies.Release(memory)
	}
	s.wire.WriteInParts(size, func() {
		write(func(part []byte) []byte {
			s.wire.Write(part)
			s.flush(r, len(part))
			return part[:0]
		})
	})
}
