package block

import (
	"context"
	"slices"
	"sync"
	"time"

	"coordd/commands"
	"coordd/resp"
	"coordd/store"
)

// watch carries out a read that may wait. The reader is started before its first look,
// so nothing is missed; that look is as recent as any other read, and what this node
// applies later is more so.
func (b *Blocker) watch(c *commands.Client, g *group, db int, spec *commands.Spec, args []string, limit time.Duration, gone func() <-chan struct{}, again, queued func()) (resp.Reply, error) {
	began := time.Now()
	r := &reader{id: g.nextID(), db: db, spec: spec, again: again, done: make(chan struct{})}
	for i := range spec.Keys.In(args) {
		r.keys = append(r.keys, args[i])
	}
	g.readers.add(r)
	defer g.readers.remove(r)
	switch {
	case c.State().ReadOnly || !g.hasV2():
	case slices.Contains(args[len(args)-len(r.keys):], "$"):
		args = g.logPosition(r, args, queued)
	default:
		g.readers.expect(r, slices.Clone(args))
	}
	queued()
	if err := b.confirm(c, g); err != nil {
		return resp.Reply{}, err
	}
	g.view(func(tx *store.Tx) { args = g.readers.start(r, pinned(tx.On(db), spec, args)) })
	reply := g.Engine.View(0, seed(), db, spec, args)
	if g.hasReply(r) {
		return r.reply, nil
	}
	if !isNothing(reply) {
		return reply, nil
	}
	s := b.fallAsleep(c, spec, args, limit, began)
	defer b.wakeUp(c, s)
	if why := s.sleep(r.done, gone); why != answered && (why != timedOut || !g.catchUp(r)) {
		return b.nothing(s, why), nil
	}
	s.served = true
	return r.reply, nil
}

// catchUp reports whether a reader that has timed out gets a reply from writes that have
// committed but were not applied here yet. Its next "$" would skip them.
func (g *group) catchUp(r *reader) bool {
	ctx, cancel := context.WithTimeout(g.ctx, commands.StaleAfter)
	defer cancel()
	_, _ = g.Log.Read(ctx) // without a leader, the timeout stands
	return g.hasReply(r)
}

// hasReply reports whether an entry that this node has applied gave a reader its reply.
func (g *group) hasReply(r *reader) bool {
	g.Engine.Settle()
	select {
	case <-r.done:
		return true
	default:
		return false
	}
}

// positionTimeout bounds the wait for coordd.position. A node that is configured for
// stale reads must go on serving them without a leader.
const positionTimeout = 500 * time.Millisecond

// logPosition resolves "$" in the log, ahead of every write that this node receives
// later. If the log cannot, args is returned unchanged.
func (g *group) logPosition(r *reader, args []string, queued func()) []string {
	ctx, cancel := context.WithTimeout(context.Background(), positionTimeout)
	defer cancel()
	cmd := commands.EncodeCommand(nil, r.db, append(g.words(positionName, r.id.number), args...))
	replies, err := g.propose(ctx, cmd, queued)
	if err != nil {
		return args
	}
	if reply := parseReply(string(replies[0])); !reply.IsError() {
		return parseRecord(reply.Str)
	}
	return args
}

// Flush makes every blocking XREAD that has begun see each write that this node proposes
// from now on. It does not wait for a commit.
func (b *Blocker) Flush() {
	if groups := b.groups.Load(); groups != nil {
		for _, g := range *groups {
			if g.readers.Watching() {
				g.flushReaders()
			}
		}
	}
}

// flushReaders queues one position for all readers that are waiting for their first read.
// They cannot just start at once: a lagging node would show them deleted entries.
func (g *group) flushReaders() {
	g.flushMu.Lock()
	defer g.flushMu.Unlock()
	if !g.readers.unflushed.Swap(false) {
		return
	}
	cmd, queued := commands.EncodeCommand(nil, 0, g.words(positionName, g.nextID().number)), make(chan struct{})
	go func() {
		notify := sync.OnceFunc(func() { close(queued) })
		defer notify()
		ctx, cancel := context.WithTimeout(g.ctx, positionTimeout)
		defer cancel()
		_, _ = g.propose(ctx, cmd, notify) // after an error they start with their first read
	}()
	<-queued
}

// hasV2 reports whether the group has reached feature version 2. From then on it does
// not wait for the engine, which would let a later write overtake the caller.
func (g *group) hasV2() bool {
	if !g.v2.Load() {
		g.view(func(tx *store.Tx) { g.v2.Store(tx.Index() > 0 && tx.FeatureVersion() >= store.FeatureV2) })
	}
	return g.v2.Load()
}

// positioned is the effect that starts a reader at its place in the log.
type positioned struct {
	id   waiterID
	args []string
}

// flushed is the effect that starts a node's expected readers with lower numbers.
type flushed waiterID

// position also replies with the resolved command, since a snapshot may skip the effect.
func (b *Blocker) position(tx *store.Tx, args []string) resp.Reply {
	if len(args) == 4 {
		tx.Emit(flushed(idOf(args, args[3])))
		return resp.OK
	}
	resolved := encodeRecord(pinned(tx, b.table().Lookup(args[4]), args[4:]))
	tx.Emit(positioned{idOf(args, args[3]), parseRecord(resolved)})
	return resp.Bulk(resolved)
}

// view calls f with this node's state.
func (g *group) view(f func(tx *store.Tx)) {
	spec := commands.Spec{Name: "coordd.view", Flags: commands.Read | commands.Internal, Data: func(tx *store.Tx, _ []string) resp.Reply {
		f(tx)
		return resp.OK
	}}
	g.Engine.View(0, 0, 0, &spec, []string{spec.Name})
}

// confirm returns when this node's state is recent enough for the client's first look. One
// that has said READONLY goes on without, when nobody answers soon.
func (b *Blocker) confirm(c *commands.Client, g *group) error {
	limit, readOnly := b.node.RequestTimeout, c.State().ReadOnly
	if readOnly {
		limit = commands.StaleAfter
	}
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	if _, err := g.Log.Read(ctx); err != nil && !readOnly {
		return err
	}
	return nil
}

// pinned makes of XREAD's "$" the id that it means now: that of the last entry. If
// it moved on with the stream, nothing would ever be behind it.
func pinned(tx *store.Tx, spec *commands.Spec, args []string) []string {
	keys := slices.Collect(spec.Keys.In(args))
	args = slices.Clone(args)
	for _, at := range keys {
		if id := at + len(keys); id < len(args) && args[id] == "$" {
			s, _ := tx.Stream(args[at]) // of what is no stream the attempt says it
			last := s.Last()
			args[id] = decimal(last.Millis) + "-" + decimal(last.Seq)
		}
	}
	return args
}
