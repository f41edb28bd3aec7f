package session

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"coordd/commands"
	"coordd/commands/shard"
	"coordd/resp"
)

// do runs the next chunk of one group's share of a run.
func (s *Session) do(sh *share) {
	g := s.cfg.Cluster.Group(sh.group)
	if sh.writes {
		s.propose(g, sh)
	} else {
		s.view(g, sh)
	}
}

// requestContext ends after the request timeout.
func (s *Session) requestContext() context.Context { return s.h.requests.from(time.Now(), s.loop.on()) }

// contextOf is the context in which a share is carried out.
func (s *Session) contextOf(sh *share) context.Context {
	if sh.ctx != nil {
		return sh.ctx
	}
	return s.requestContext()
}

// view answers the share's next reads from this node's replica: one that is recent enough or,
// after READONLY, the one there is. Without a replica it asks another node.
func (s *Session) view(g shard.Group, sh *share) {
	if !sh.asked && !sh.resumed {
		sh.judge = s.client.Judge()
	}
	calls := sh.rest()
	if write := slices.IndexFunc(calls, call.writes); write >= 0 {
		calls = calls[:write]
	}
	calls, scripts := s.admitScripts(sh, calls)
	defer scripts.end(sh)
	if len(calls) == 0 {
		return
	}
	if !sh.confirmed && (g.Engine() != nil || s.tracks()) {
		if sh.now, sh.err = s.confirm(g, sh); sh.err != nil {
			return
		}
		sh.confirmed = true
	}
	if sh.err = s.provideScripts(g, sh, calls); sh.err != nil {
		return
	}
	if sh.err = s.sameRules(sh.judge, calls); sh.err != nil {
		return
	}
	s.announce()
	if e := g.Engine(); e != nil && sh.confirmed {
		s.viewLocal(e, sh, calls)
	} else if sh.views, sh.err = s.viewRemote(s.contextOf(sh), g, calls); sh.err == nil {
		memory, _ := measure(&resp.Reply{Elems: sh.views})
		s.hold(sh, memory)
		sh.err = s.sameRules(sh.judge, calls)
	}
	if s.tracks() {
		if t, ok := s.cfg.Tracker.(interface{ AwaitMoves() }); ok {
			t.AwaitMoves() // for the invalidations from a slot's previous owner
		}
	}
	// The reads after a refused one are repeated with it, so that they are not older.
	for i := 1; i < len(sh.views) && !sh.v1; i++ {
		if commands.IsWrongGroup(sh.views[i-1]) {
			sh.views[i] = sh.views[i-1]
		}
	}
}

// viewLocal runs calls until their replies are large. It drops one for which the node has no
// memory, and sets sh.needs.
func (s *Session) viewLocal(e *commands.Engine, sh *share, calls []call) {
	sh.v1 = e.FeatureVersion() == 1
	for i, total := 0, 0; i < len(calls); i++ {
		c := &calls[i]
		sameCommand := i > 0 && c.number == calls[i-1].number
		if total >= largeReply && !sameCommand {
			break
		}
		if i%commands.WarmAtOnce == 0 {
			s.lookAhead(e, calls[i:])
		}
		spec := s.viewSpec(c.spec)
		if c.script > 0 {
			if t := s.scriptTracker(); t != nil {
				spec = commands.WithScriptReads(spec, s.client.Author(c.number), t.ScriptRead)
			}
		}
		reply := e.ViewInTurn(sh.now, rand.Uint64(), s.state.DB, spec, c.args)
		memory, _ := measure(&reply)
		if memory >= largeReply && !sameCommand {
			if !s.replies.Try(memory) {
				sh.needs = memory
				break
			}
			sh.held += memory
		}
		sh.views, total = append(sh.views, reply), total+memory
		if c.script > 0 && commands.ExceededScriptLimit(reply) {
			break // the next one is held back
		}
	}
	if s.state.Tracking.On {
		e.Settle() // what led to these values is invalidated before they are sent
	}
}

// lookAhead prepares the engine for the next reads of a pipeline.
func (s *Session) lookAhead(e *commands.Engine, calls []call) {
	if len(calls) < 2 {
		return
	}
	var keys [commands.WarmAtOnce]string
	n := 0
	for i := range calls[:min(len(calls), len(keys))] {
		if args := calls[i].args; len(args) > 1 {
			keys[n] = args[1]
			n++
		}
	}
	e.Warm(s.state.DB, keys[:n])
}

// confirm returns when this node's state of the group is recent enough for the
// client to read, with the time to reckon with. sh.asked skips the first, short attempt.
func (s *Session) confirm(g shard.Group, sh *share) (nowMillis int64, err error) {
	if !sh.asked {
		if now, err := g.Read(s.h.reads.from(time.Now(), s.loop.on())); err == nil {
			return now, nil
		}
	}
	if s.state.ReadOnly { // rather what is here than nothing, as a replica of Redis answers
		return g.Now(), nil
	}
	ctx, cancel := s.whileWanted(cmp.Or(sh.ctx, context.Background()))
	defer cancel()
	return g.Read(ctx)
}

// watchAfter is how long a read waits before anybody looks whether its client
// is still there. Most reads are answered by then, and looking costs a
// goroutine and a read of the connection. After READONLY it has waited for long enough.
const watchAfter = commands.StaleAfter

// whileWanted is a context for a read that has waited so long: it ends when the request
// has taken too long or the client has gone.
func (s *Session) whileWanted(parent context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(parent, s.cfg.RequestTimeout-s.h.reads.lasts)
	go func() {
		select {
		case <-s.wire.Gone():
			if !s.wire.Draining() {
				cancel()
			}
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}
