package session

import (
	"context"
	"fmt"
	"math"
	"runtime/debug"
	"slices"
	"sync/atomic"

	"coordd/commands"
	"coordd/frontend/session/internal/output"
	"coordd/frontend/shard"
	"coordd/internal/submit"
)

// jointRequest is one proposal, or one read confirmation, for the segments of many sessions.
// Its goroutine may wait for the group, as all its members would, but never for a client.
type jointRequest struct {
	h *Handler
	requestKind
	members  []member
	answered []completer // whose pipelines this request has ended
}

// requestKind is what the members of a joint request have in common.
type requestKind struct {
	group    int
	writes   bool
	renewal  bool
	early    bool
	looping  bool // the batch delay counts closed-loop clients only
	ordered  bool // with other connections (package ordering)
	readOnly bool // reads after READONLY
}

type member struct {
	s *Session
	*segment
}

func (m member) checks() checks { return checks{&m.s.exec, m.segment} }

// completer is the part of *resp.Conn that ends a batched pipeline.
type completer interface {
	Complete()
	Resume(rest func())
}

// handoff is a session's pipeline while joint requests execute it. Each of them uses only
// its own segment, and the last to end completes the pipeline.
type handoff struct {
	conn     completer
	pipeline *pipeline
	left     atomic.Int32           // joint requests that have not ended
	fault    atomic.Pointer[string] // a panic, to be raised on the connection's goroutine
}

// run executes the request and fills j.answered.
func (j *jointRequest) run() {
	g := j.h.routes.Cluster.Group(j.group)
	if j.writes {
		j.selectWriters()
		confine(j.members, func() { j.write(g) })
	} else {
		confine(j.members, func() { j.confirm(g) })
	}
	for i, m := range j.members {
		if m.confirmed() {
			if i%commands.WarmAtOnce == 0 {
				prefetchAcross(g.Engine(), j.members[i:])
			}
			confine(j.members[i:i+1], func() { m.outcome = m.s.exec.runSegment(m.segment) })
		}
		j.release(m)
	}
}

// release ends the request for a member.
func (j *jointRequest) release(m member) {
	if m.s.handoff.left.Add(-1) == 0 && m.s.complete() {
		j.answered = append(j.answered, m.s.handoff.conn)
	}
}

// prefetchAcross is prefetch for the next members that have a single read.
func prefetchAcross(e *commands.Engine, members []member) {
	ops := make([]*op, 0, commands.WarmAtOnce)
	for _, m := range members[:min(len(members), cap(ops))] {
		if len(m.ops) == 1 {
			ops = append(ops, m.ops[0])
		}
	}
	if e != nil && len(ops) > 1 {
		prefetch(e, ops)
	}
}

func (j *jointRequest) recycle() {
	clear(j.members[:cap(j.members)])
	clear(j.answered)
	j.members, j.answered = j.members[:0], j.answered[:0]
	j.h.joint.Put(j)
}

// confine runs f. If it panics, the connections of members end, and no others.
func confine(members []member, f func()) {
	defer func() {
		if v := recover(); v != nil {
			fault := fmt.Sprintf("%v\n%s", v, debug.Stack())
			for _, m := range members {
				m.s.handoff.fault.Store(&fault)
			}
		}
	}()
	f()
}

// selectWriters runs the checks, and releases the members that cannot be proposed now.
func (j *jointRequest) selectWriters() {
	ready := j.members[:0]
	for i, m := range j.members {
		v := verdict{action: wouldBlock}
		confine(j.members[i:i+1], func() {
			if !j.ordered || m.s.turn.Ready() {
				v = m.checks().before()
			}
		})
		if v.action == proceed {
			ready = append(ready, m)
			continue
		}
		m.outcome = v.outcome()
		m.checks().after(&m.outcome)
		j.release(m)
	}
	j.members = ready
}

// write runs the members that have passed the checks, and waits for their effects.
func (j *jointRequest) write(g shard.Group) {
	if len(j.members) == 0 {
		return
	}
	var all effects
	defer func() {
		for _, m := range j.members {
			all.add(m.checks().after(&m.outcome))
		}
		all.await(j.h.backend)
	}()
	j.propose(g)
}

// propose commits the commands of all members in one call. They share its error, if any.
func (j *jointRequest) propose(g shard.Group) {
	cmds := make([][]byte, 0, len(j.members))
	for _, m := range j.members {
		cmds = append(cmds, m.s.exec.encodeProposal(g, m.segment)...)
	}
	future := j.submit(g, cmds)
	if held, ok := future.(*submit.Held); ok && j.answerNoOps(held) {
		return
	}
	replies, err := future.Wait()
	for _, m := range j.members {
		n := min(m.logCommands(), len(replies))
		m.outcome = m.s.exec.accept(m.segment, replies[:n], err)
		replies = replies[n:]
	}
}

// answerNoOps reports whether all members have been answered without the log.
func (j *jointRequest) answerNoOps(held *submit.Held) bool {
	segments := make([]*segment, len(j.members))
	for i, m := range j.members {
		segments[i] = m.segment
	}
	noOps := &j.h.backend.noOps
	if !noOps.answer(j.forAll(noOps.context(j.looping)), held, segments...) {
		return false
	}
	for _, s := range segments {
		s.outcome = outcome{answered: len(s.ops)}
	}
	return true
}

// submit queues the members' commands. Other connections may then follow them.
func (j *jointRequest) submit(g shard.Group, cmds [][]byte) submit.Future {
	if j.ordered {
		j.h.order.Flush()
	}
	first := j.members[0]
	noOps := !slices.ContainsFunc(j.members, func(m member) bool { return !m.noOps })
	future := submitOrHold(first.ctx, g, cmds, first.options(j.looping), noOps)
	if j.ordered {
		for _, m := range j.members {
			m.s.turn.Pass(math.MaxUint64)
		}
	}
	return future
}

// confirm makes the first, short attempt at a read confirmation. If that fails, each member
// goes on waiting by itself, since it depends on the client for how long.
func (j *jointRequest) confirm(g shard.Group) {
	now, err := g.Read(j.forAll(j.h.backend.firstRead(j.readOnly, j.looping)))
	confirmed := err == nil && g.Engine() != nil
	for _, m := range j.members {
		if confirmed {
			m.confirmation = confirmation{through: m.lastNumber(), now: now}
		} else {
			m.outcome = stopAfter(0, &stop{reason: unconfirmed})
		}
	}
}

// forAll marks the context of a read confirmation with the number of closed-loop clients that wait for it.
func (j *jointRequest) forAll(ctx context.Context) context.Context {
	if j.looping && len(j.members) > 1 {
		return j.h.node.Replication.Readers(ctx, len(j.members))
	}
	return ctx
}

// complete is the second half of Serve for a batched pipeline. It does not block. If it
// reports true, the caller must call Complete on the connection.
func (s *Session) complete() (ended bool) {
	if s.handoff.fault.Load() == nil {
		confine([]member{{s: s}}, func() { ended = s.answerNow(s.handoff.pipeline) })
	}
	if !ended {
		s.resume()
		return false
	}
	s.handoff.pipeline = nil
	return true
}

// answerNow ends the pipeline, unless work is left, an op has failed, or the replies are long.
func (s *Session) answerNow(p *pipeline) (ended bool) {
	p.record()
	size := 0
	for i := range p.ops {
		o := &p.ops[i]
		size += len(o.wire) + o.view.Size()
		if !o.answered || o.err != nil || size >= output.SendAt {
			return false
		}
	}
	for i := range p.ops {
		s.reply(p, &p.ops[i])
	}
	p.head = len(p.ops)
	s.endQueue(p)
	s.endPipeline(p)
	return true
}

// resume leaves the rest of a batched pipeline to the connection's goroutine.
func (s *Session) resume() {
	p := s.handoff.pipeline
	s.handoff.pipeline = nil
	s.handoff.conn.Resume(func() {
		if fault := s.handoff.fault.Load(); fault != nil {
			panic(*fault)
		}
		s.turn.Wait()
		s.execute(p)
		s.endPipeline(p)
	})
}
