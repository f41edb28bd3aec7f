package session

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"coordd/commands"
)

// do carries out one group's share of a run.
func (s *Session) do(g *Group, sh *share) {
	if sh.writes {
		s.propose(g, sh)
	} else {
		s.view(g, sh)
	}
}

// propose hands the share to the log as one. It waits on when the client
// goes: what was proposed will be carried out.
func (s *Session) propose(g *Group, sh *share) {
	s.throttle(sh.calls)
	s.announce()
	ctx := s.h.requests.from(time.Now(), s.loop.on())
	if sh.err = s.abreast(ctx, sh.calls); sh.err != nil {
		return
	}
	sh.replies, sh.err = s.submit(ctx, g.Log, s.withOrigin(g, encode(s.state.DB, s.withVerdict(s.annotated(g, s.signed(sh.calls))))))
	if sh.err == nil && len(sh.replies) != len(sh.calls) {
		panic(fmt.Sprintf("session: %d replies of the log to %d commands", len(sh.replies), len(sh.calls)))
	}
	if sh.err == nil {
		s.h.acknowledged.Add(1)
	}
	if s.state.Told() || s.monitorsScripts(sh.calls) {
		s.awaitMessages(ctx, g)
	}
}

// awaitMessages returns when the messages and invalidations that came before a
// reply are on their way, since the client may count on their order. On a node
// that does not lead, the reply can be quicker than the entry.
func (s *Session) awaitMessages(ctx context.Context, g *Group) {
	if _, err := g.Log.ReadIndex(ctx); err == nil && s.cfg.Delivered != nil {
		s.cfg.Delivered()
	}
}

// view answers the share from this node's state: one that is recent enough or,
// after READONLY, the one there is.
func (s *Session) view(g *Group, sh *share) {
	judge := s.client.Judge()
	if sh.now, sh.err = s.confirm(g); sh.err != nil {
		return
	}
	if sh.err = s.sameRules(judge, sh.calls); sh.err != nil {
		return
	}
	s.announce()
	for i := range sh.calls {
		if i%commands.WarmAtOnce == 0 {
			s.lookAhead(g, sh.calls[i:])
		}
		c := &sh.calls[i]
		sh.views = append(sh.views, g.Engine.View(sh.now, rand.Uint64(), s.state.DB, s.viewSpec(c.spec), c.args))
	}
	if s.state.Tracking.On {
		g.Engine.Settle() // what led to these values is invalidated before they are sent
	}
}

// lookAhead prepares the engine for the next reads of a pipeline.
func (s *Session) lookAhead(g *Group, calls []call) {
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
	g.Engine.Warm(s.state.DB, keys[:n])
}

// confirm returns when this node's state of the group is recent enough for the
// client to read, with the time to reckon with.
func (s *Session) confirm(g *Group) (nowMillis int64, err error) {
	if now, err := g.Log.Read(s.h.reads.from(time.Now(), s.loop.on())); err == nil {
		return now, nil
	}
	if s.state.ReadOnly { // rather what is here than nothing, as a replica of Redis answers
		return g.Log.Now(), nil
	}
	ctx, cancel := s.whileWanted()
	defer cancel()
	return g.Log.Read(ctx)
}

// watchAfter is how long a read waits before anybody looks whether its client
// is still there. Most reads are answered by then, and looking costs a
// goroutine and a read of the connection. After READONLY it has waited for long enough.
const watchAfter = commands.StaleAfter

// whileWanted is a context for a read that has waited so long: it ends when the request
// has taken too long or the client has gone.
func (s *Session) whileWanted() (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(context.Background(), s.cfg.RequestTimeout-s.h.reads.lasts)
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
