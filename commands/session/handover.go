package session

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"coordd/commands"
	"coordd/commands/shard"
)

// do carries out one group's share of a run.
func (s *Session) do(sh *share) {
	g := s.cfg.Cluster.Group(sh.group)
	if sh.writes {
		s.propose(g, sh)
	} else {
		s.view(g, sh)
	}
}

// propose hands the share to the log as one. It waits on when the client
// goes: what was proposed will be carried out.
func (s *Session) propose(g shard.Group, sh *share) {
	s.throttle(sh.calls)
	ctx := s.contextOf(sh)
	if sh.err = s.provideScripts(g, sh); sh.err != nil {
		return
	}
	cmds := s.prepare(ctx, g, sh)
	if sh.err != nil {
		return
	}
	sh.replies, sh.err = s.submit(ctx, g, cmds)
	s.h.proposed(len(cmds), sh.replies, sh.err)
	if s.state.Told() || s.monitorsScripts(sh.calls) {
		s.awaitMessages(ctx, g)
	}
}

// prepare returns the share's commands as the log takes them, or sets sh.err.
func (s *Session) prepare(ctx context.Context, g shard.Group, sh *share) [][]byte {
	s.announce()
	if sh.err = s.abreast(ctx, sh.group, sh.calls); sh.err != nil {
		return nil
	}
	sh.v1 = s.isV1(sh.group)
	return s.withOrigin(g, encode(s.state.DB, s.withVerdict(sh.group, s.annotated(g, s.signed(sh.calls)))))
}

// proposed checks and counts the outcome of proposing n commands.
func (h *Handler) proposed(n int, replies [][]byte, err error) {
	if err != nil {
		return
	}
	if len(replies) != n {
		panic(fmt.Sprintf("session: %d replies of the log to %d commands", len(replies), n))
	}
	h.acknowledged.Add(1)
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

// awaitMessages returns when the messages and invalidations that came before a
// reply are on their way, since the client may count on their order. On a node
// that does not lead, the reply can be quicker than the entry.
func (s *Session) awaitMessages(ctx context.Context, g shard.Group) {
	if _, err := g.ReadIndex(ctx); err == nil && s.cfg.Delivered != nil {
		s.cfg.Delivered()
	}
}

// view answers the share from this node's replica: one that is recent enough or,
// after READONLY, the one there is. Without a replica it asks another node.
func (s *Session) view(g shard.Group, sh *share) {
	judge := sh.judge
	if !sh.asked {
		judge = s.client.Judge()
	}
	if !sh.confirmed && (g.Engine() != nil || s.tracks()) {
		if sh.now, sh.err = s.confirm(g, sh); sh.err != nil {
			return
		}
		sh.confirmed = true
	}
	if sh.err = s.provideScripts(g, sh); sh.err != nil {
		return
	}
	if sh.err = s.sameRules(judge, sh.calls); sh.err != nil {
		return
	}
	s.announce()
	if e := g.Engine(); e != nil && sh.confirmed {
		s.viewLocal(e, sh)
	} else if sh.views, sh.err = s.viewRemote(s.contextOf(sh), g, sh.calls); sh.err == nil {
		sh.err = s.sameRules(judge, sh.calls)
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

func (s *Session) viewLocal(e *commands.Engine, sh *share) {
	sh.v1 = e.FeatureVersion() == 1
	for i := range sh.calls {
		if i%commands.WarmAtOnce == 0 {
			s.lookAhead(e, sh.calls[i:])
		}
		c := &sh.calls[i]
		sh.views = append(sh.views, e.View(sh.now, rand.Uint64(), s.state.DB, s.viewSpec(c.spec), c.args))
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
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}

// encode puts the calls into the log's form, all in one buffer. The buffer is a
// new one each time, because the log keeps it.
func encode(db int, calls []call) [][]byte {
	n := 0
	for i := range calls {
		n += size(calls[i].args)
	}
	buf := make([]byte, 0, n)
	cmds := make([][]byte, len(calls))
	for i := range calls {
		from := len(buf)
		buf = commands.EncodeCommand(buf, db, calls[i].args)
		cmds[i] = buf[from:len(buf):len(buf)]
	}
	return cmds
}
