package session

import (
	"math/rand/v2"
	"slices"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/frontend/session/internal/output"
	"coordd/frontend/shard"
	"coordd/resp"
)

// read answers a segment from this node's replica, or without one from another node. The reads after a
// refused one are left with it, so that they are not older.
func (x *executor) read(s *segment) outcome {
	if last := s.ops[0].lastStop(); last.reason == needsMemory {
		if !x.replies.Wait(x.requestContext(), last.memory) {
			return stopAfter(0, deniedWith(noReplyMemory))
		}
		defer x.replies.Release(last.memory)
	}
	g := x.router.Cluster.Group(s.group)
	if e := g.Engine(); e != nil && s.confirmed() {
		result := x.readLocal(e, s)
		result.local = true
		if x.state.Tracking.On {
			e.Settle() // what led to these values is invalidated before they are sent
		}
		return result
	}
	views, err := x.readRemote(g, s)
	if err != nil {
		return stopAfter(0, failedWith(err))
	}
	if at := slices.IndexFunc(views, commands.IsWrongGroup); at >= 0 {
		x.setResults(s.ops, views[:at])
		return stopAfter(at, refusedBy(views[at]))
	}
	x.setResults(s.ops, views)
	return outcome{answered: len(views)}
}

// setResults gives the first ops their replies, which came from other nodes.
func (x *executor) setResults(ops []*op, replies []resp.Reply) {
	for i, reply := range replies {
		ops[i].view = reply
	}
	if n := len(replies); n > 0 {
		memory, _ := output.Measure(&resp.Reply{Elems: replies})
		x.hold(ops[n-1], memory)
	}
}

// readLocal runs reads until their replies are large. It drops one for which the node has no memory.
func (x *executor) readLocal(e *commands.Engine, s *segment) outcome {
	views := x.viewsOf(e, s)
	defer views.Unlock()
	total := 0
	for n, o := range s.ops {
		if total >= largeReply {
			return stopAfter(n, &stop{reason: yielded, confirmation: s.confirmation})
		}
		if n%commands.WarmAtOnce == 0 && n+1 < len(s.ops) {
			views.Unlock()
			prefetch(e, s.ops[n:])
		}
		views.Select(o.db)
		reply := views.Run(rand.Uint64(), x.viewSpec(o), o.call.args)
		switch {
		case views.Err() != nil && s.ctx.Err() != nil && !x.state.ReadOnly:
			return stopAfter(n, failedWith(x.node.Unavailable))
		case views.Err() != nil: // the leader or the replica may be gone
			return stopAfter(n, &stop{reason: unconfirmed})
		case s.joint && core.IsLimitError(reply): // the connection's goroutine repeats it
			return stopAfter(n, &stop{reason: yielded, confirmation: s.confirmation})
		case commands.IsWrongGroup(reply):
			return stopAfter(n, refusedBy(reply))
		}
		memory, _ := output.Measure(&reply)
		if memory >= largeReply {
			if !x.replies.Try(memory) {
				return stopAfter(n, &stop{reason: needsMemory, memory: memory, confirmation: s.confirmation})
			}
			o.held = memory
		}
		o.view = reply
		total += memory
		if o.call.script > 0 && commands.ExceededScriptLimit(reply) {
			total = largeReply // the next one is held back
		}
	}
	return outcome{answered: len(s.ops)}
}

// viewSpec returns the command of a local read, with the connection's options.
func (x *executor) viewSpec(o *op) *core.Spec {
	spec := o.call.spec
	if x.state.NoTouch {
		spec = commands.WithoutTouch(spec)
	}
	if o.call.script > 0 && x.reads.Active() {
		spec = commands.WithScriptReads(spec, x.client.Author(o.number), x.reads.Tracker.ScriptRead)
	}
	return spec
}

func (x *executor) viewsOf(e *commands.Engine, s *segment) commands.Views {
	views := e.Views(s.confirmation.now, s.ops[0].db)
	views.EncodeFor(x.state.Proto)
	if s.joint {
		views.KeepBrief()
	}
	switch {
	case s.confirmation.stale:
	case x.state.ReadOnly:
		views.Confirmed(x.backend.readOnly.begin(time.Now(), false))
	default:
		views.Confirmed(s.ctx)
	}
	return views
}

// prefetch brings the keys of the next reads into the CPU cache, if they are on the database of the first.
func prefetch(e *commands.Engine, ops []*op) {
	keys := make([]string, 0, commands.WarmAtOnce)
	for _, o := range ops[:min(len(ops), cap(keys))] {
		if args := o.call.args; len(args) > 1 && o.db == ops[0].db {
			keys = append(keys, args[1])
		}
	}
	e.Warm(ops[0].db, keys)
}

// readRemote runs the first reads of a segment on a group that this node does not host, in one request.
func (x *executor) readRemote(g shard.Group, s *segment) (views []resp.Reply, err error) {
	ops, logged := s.ops, x.needsLog(s.ops[0])
	if n := slices.IndexFunc(ops, func(o *op) bool { return x.needsLog(o) != logged }); n >= 0 {
		ops = ops[:n]
	}
	if logged {
		views, err = x.readThroughLog(g, s, ops)
	} else {
		views, err = x.readView(g, s, ops)
	}
	if err == nil && (logged || x.state.Told()) {
		_, err = g.ReadIndex(s.ctx) // for the effects of the writes that the reads saw
	}
	return views, err
}

func (x *executor) readView(g shard.Group, s *segment, ops []*op) ([]resp.Reply, error) {
	ctx := s.ctx
	if len(ops) > 1 {
		ctx = shard.Partial(ctx)
	}
	for _, o := range ops {
		s.logged = append(s.logged, commands.Request{NoTouch: x.state.NoTouch, View: true, Command: o.call.args}.Encode())
	}
	reads := encode(ops, s.logged)
	if !s.remote.used {
		return g.View(ctx, reads)
	}
	check := x.checkMark(s, ops)
	views, err := g.View(ctx, append(reads, check))
	if err == nil && len(views) <= len(ops) { // the replies were large
		var checked []resp.Reply
		checked, err = g.View(s.ctx, [][]byte{check})
		views = append(views, checked...)
	}
	if err != nil {
		return nil, err
	}
	last := len(views) - 1
	s.remote.unchanged = x.countUnchanged(ops, x.backend.remoteMarks.accept(s.group, views[last]))
	return views[:last], nil
}

// needsLog reports whether a read runs a script whose calls may have to appear in this
// node's ACL LOG or MONITOR, or be tracked. Only log entries have effects that reach other nodes.
func (x *executor) needsLog(o *op) bool {
	if o.call.script == 0 || o.rules == nil && x.node.Observer.Monitor() == nil && !x.reads.Active() {
		return false
	}
	return o.any(func(spec *core.Spec, args []string) bool {
		return spec.Is(trait.Script) || x.node.Table.RunsProgram(spec, args)
	})
}

func (x *executor) readThroughLog(g shard.Group, s *segment, ops []*op) (views []resp.Reply, err error) {
	for _, o := range ops {
		logged := *o
		logged.call.args = commands.ReadThroughLog(o.call.args)
		s.logged = x.withMetadata(s.logged, s.group, []*op{&logged})
	}
	replies, err := g.Propose(s.ctx, x.encodeWithOrigin(g, ops, s.logged))
	for _, reply := range replies {
		views = append(views, parseLogReply(reply))
	}
	return views, err
}
