package session

import (
	"context"
	"fmt"
	"runtime/debug"
	"slices"
	"sync/atomic"

	"coordd/commands"
	"coordd/commands/session/internal/output"
	"coordd/commands/shard"
	"coordd/internal/runaway"
)

// jointRequest is one proposal, or one read confirmation, for the shares of many sessions.
// Its goroutine may wait for the group, as all its members would, but never for a client.
type jointRequest struct {
	h *Handler
	requestKind
	members  []member
	answered []completer // whose pipelines this request has ended
}

// requestKind is what the members of a joint request have in common.
type requestKind struct {
	group   int
	writes  bool
	renewal bool
	looping bool // the batch delay counts closed-loop clients only
	gated   bool // see gate.go
}

type member struct {
	s       *Session
	share   *share
	scripts *runaway.Request // nil unless it is proposing some
}

// completer is the part of *resp.Conn that ends a batched pipeline.
type completer interface {
	Complete()
	Resume(rest func())
}

// batched is a session's pipeline while joint requests execute it. Each of them uses only
// its own share, and the last to end completes the pipeline.
type batched struct {
	conn  completer
	run   *run
	left  atomic.Int32           // joint requests that have not ended
	fault atomic.Pointer[string] // a panic, to be raised on the connection's goroutine
}

// run executes the request and fills j.answered.
func (j *jointRequest) run() {
	g := j.h.routes.Cluster.Group(j.group)
	if j.gated {
		j.gate(g)
	}
	if j.writes {
		j.confine(j.members, func() { j.propose(g) })
	} else {
		j.confine(j.members, func() { j.confirm(g) })
	}
	for i, m := range j.members {
		if m.share.confirmed {
			if i%commands.WarmAtOnce == 0 {
				prefetchAcross(g.Engine(), j.members[i:])
			}
			m.share.joint = true
			j.confine(j.members[i:i+1], func() { m.s.exec.read(g, m.share) })
			m.share.done, m.share.joint = true, false
		}
		if m.share.endScripts(m.scripts); m.s.batched.left.Add(-1) == 0 && m.s.complete() {
			j.answered = append(j.answered, m.s.batched.conn)
		}
	}
}

// prefetchAcross is executor.prefetch for the next members that have a single read.
func prefetchAcross(e *commands.Engine, members []member) {
	var keys [commands.WarmAtOnce]string
	n, db := 0, members[0].s.state.DB
	for _, m := range members[:min(len(members), len(keys))] {
		if calls := m.share.calls; len(calls) == 1 && len(calls[0].args) > 1 && m.s.state.DB == db {
			keys[n] = calls[0].args[1]
			n++
		}
	}
	if e != nil && n > 1 {
		e.Warm(db, keys[:n])
	}
}

func (j *jointRequest) recycle() {
	clear(j.members)
	clear(j.answered)
	j.members, j.answered = j.members[:0], j.answered[:0]
	j.h.joint.Put(j)
}

// confine runs f. If it panics, the connections of members end, and no others.
func (j *jointRequest) confine(members []member, f func()) {
	defer func() {
		if v := recover(); v != nil {
			for _, m := range members {
				m.s.batched.fail(v)
			}
		}
	}()
	f()
}

// fail records a panic. It must be called while the stack is still that of the panic.
func (b *batched) fail(v any) {
	fault := fmt.Sprintf("%v\n%s", v, debug.Stack())
	b.fault.Store(&fault)
}

// propose commits the commands of all members in one call. They share its error, if any.
func (j *jointRequest) propose(g shard.Group) {
	ctx := j.h.backend.inLane(j.h.backend.requests.begin(j.looping), j.renewal)
	cmds, wait := make([][]byte, 0, len(j.members)), noPushWait
	for i, m := range j.members {
		j.confine(j.members[i:i+1], func() {
			cmds = append(cmds, m.s.exec.prepare(ctx, g, m.share, m.share.calls)...)
			m.share.done, wait = true, max(wait, pushWaitOf(m.share))
		})
	}
	if len(cmds) == 0 {
		return
	}
	replies, err := j.commit(ctx, g, cmds)
	if j.h.backend.proposed(len(cmds), replies, err); err == nil {
		j.h.backend.awaitPushes(ctx, g, false, wait)
	}
	for _, m := range j.members {
		sh := m.share
		if !sh.done || sh.err != nil {
			continue // it was left out
		}
		n := min(sh.logCommands(), len(replies))
		m.s.exec.accept(sh, replies[:n], err)
		replies = replies[n:]
	}
	if slices.ContainsFunc(j.members, func(m member) bool { return m.share.grewData() }) {
		j.h.backend.refreshMemory(ctx, g)
	}
}

// confirm makes the first, short attempt at a read confirmation. If that fails, each member
// goes on waiting by itself, since it depends on the client for how long.
func (j *jointRequest) confirm(g shard.Group) {
	for _, m := range j.members {
		m.share.asked, m.share.judge = true, m.s.client.Judge()
	}
	now, err := g.Read(j.readContext())
	if err != nil || g.Engine() == nil {
		return
	}
	for _, m := range j.members {
		m.share.now, m.share.confirmed = now, true
	}
}

func (j *jointRequest) readContext() context.Context {
	ctx := j.h.backend.reads.begin(j.looping)
	if j.looping && len(j.members) > 1 {
		return j.h.node.Replication.Readers(ctx, len(j.members))
	}
	return ctx
}

// complete is the second half of Serve for a batched pipeline. It does not block. If it
// reports true, the caller must call Complete on the connection.
func (s *Session) complete() bool {
	if s.batched.fault.Load() != nil || !s.answerNow(s.batched.run) {
		s.resume()
		return false
	}
	s.batched.run = nil
	return true
}

// answerNow ends the pipeline, unless work is left or the replies are long.
func (s *Session) answerNow(r *run) (ended bool) {
	defer func() {
		if v := recover(); v != nil {
			s.batched.fail(v)
		}
	}()
	if r.marked {
		r.dropUnorderedReads()
	}
	size := 0
	for g := range r.shares {
		sh := &r.shares[g]
		if sh.pending() || sh.stopped() {
			return false
		}
		for i := range sh.views {
			size += sh.views[i].Size()
		}
		for _, reply := range sh.replies {
			size += len(reply)
		}
	}
	if size >= output.SendAt || r.collect() {
		return false
	}
	s.answer(r, false)
	s.endPipeline(r)
	return true
}

// resume leaves the rest of a batched pipeline to the connection's goroutine.
func (s *Session) resume() {
	r := s.batched.run
	s.batched.run = nil
	s.batched.conn.Resume(func() {
		if fault := s.batched.fault.Load(); fault != nil {
			panic(*fault)
		}
		s.turn.Wait()
		s.execute(r)
		s.endPipeline(r)
	})
}
