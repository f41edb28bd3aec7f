package block

import (
	"context"
	"slices"
	"time"

	"coordd/commands"
	"coordd/commands/shard"
	"coordd/internal/submit"
	"coordd/resp"
	"coordd/store"
)

// watch carries out a read that may wait. The reader is started before its first look,
// so nothing is missed; that look is as recent as any other read, and what this node
// applies later is more so.
func (b *Blocker) watch(c *commands.Client, g *group, local *replica, db int, spec *commands.Spec, args []string, gone func() <-chan struct{}, again, queued func()) (resp.Reply, error) {
	began := time.Now()
	r := &reader{id: b.nextID(), db: db, spec: spec, again: again, done: make(chan struct{})}
	for i := range spec.Keys.In(args) {
		r.keys = append(r.keys, args[i])
	}
	local.readers.add(r)
	defer local.readers.remove(r)
	positioned := false // it must not start over, or "$" would skip entries
	switch {
	case c.State().ReadOnly || !g.hasV2():
	case slices.Contains(args[len(args)-len(r.keys):], "$"):
		args, positioned = g.logPosition(r, args, queued)
	default:
		local.readers.expect(r, slices.Clone(args))
	}
	queued()
	if err := b.confirm(c, g, r); err != nil {
		return resp.Reply{}, err
	}
	reply, started := displaced(), false
	if g.currentReplica() == local {
		local.Engine.Inspect(0, func(tx *store.Tx) {
			if started = commands.Serves(tx, spec, args); started {
				args = local.readers.start(r, pinned(tx.On(db), spec, args))
			}
		})
	}
	if started {
		reply = local.ViewInTurn(0, seed(), db, spec, args)
	}
	if local.hasReply(r) && !isDisplaced(r.reply) {
		return r.reply, nil
	}
	if !isNothing(reply) && !(isDisplaced(reply) && (started || positioned)) {
		return reply, nil
	}
	limit, _ := commands.BlockTimeout(spec, args)
	s := b.fallAsleep(c, spec, args, limit, began)
	defer b.wakeUp(c, s)
	if !isDisplaced(reply) {
		reply = g.awaitReader(local, r, s, gone)
	}
	if isDisplaced(reply) {
		local.readers.remove(r)
		return b.awaitDisplaced(s, db, args, gone)
	}
	return reply, nil
}

// awaitReader returns the outcome of a reader, or displaced.
func (g *group) awaitReader(local *replica, r *reader, s *sleeper, gone func() <-chan struct{}) resp.Reply {
	switch why := s.sleep(r.done, gone); {
	case why == timedOut && g.catchUp(local, r):
		s.setAlarm(0) // in case it is displaced
	case why != answered:
		return g.b.nothing(s, why)
	}
	s.served = !isDisplaced(r.reply)
	return r.reply
}

// catchUp reports whether a reader that has timed out gets a reply from writes that have
// committed but were not applied here yet. Its next "$" would skip them.
func (g *group) catchUp(local *replica, r *reader) bool {
	ctx, cancel := context.WithTimeout(g.b.ctx, commands.StaleAfter)
	defer cancel()
	_, _ = g.Read(ctx) // without a leader, the timeout stands
	g.currentReplica()
	return local.hasReply(r)
}

// hasReply reports whether an entry that this node has applied gave a reader its reply.
func (local *replica) hasReply(r *reader) bool {
	local.Settle()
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
func (g *group) logPosition(r *reader, args []string, queued func()) (resolved []string, ok bool) {
	ctx, cancel := context.WithTimeout(context.Background(), positionTimeout)
	defer cancel()
	cmd := commands.EncodeCommand(nil, r.db, append(g.b.words(positionName, r.id.number), args...))
	future := g.log.Submit(ctx, [][]byte{cmd}, submit.Options{})
	queued()
	replies, err := future.Wait()
	if err != nil {
		return args, false
	}
	if reply := parseReply(string(replies[0])); !reply.IsError() {
		return parseRecord(reply.Str), true
	}
	return args, false
}

// Flush makes every blocking XREAD that has begun see each write that this node proposes
// from now on. It does not wait for a commit.
func (b *Blocker) Flush() {
	for _, g := range b.knownGroups() {
		if local := g.replica.Load(); local != nil && local.readers.Watching() {
			g.flushReaders(local.readers)
		}
	}
}

// flushReaders queues one position for all readers that are waiting for their first read.
// They cannot just start at once: a lagging node would show them deleted entries.
func (g *group) flushReaders(rs *readers) {
	g.flushMu.Lock()
	defer g.flushMu.Unlock()
	if !rs.unflushed.Swap(false) {
		return
	}
	cmd := commands.EncodeCommand(nil, 0, g.b.words(positionName, g.b.nextID().number))
	submit.Post(g.b.ctx, g.log, positionTimeout, [][]byte{cmd}, submit.Options{}) // after an error they start with their first read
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
	spec := b.table().Lookup(args[4])
	if !commands.Serves(tx, spec, args[4:]) {
		return commands.WrongGroup()
	}
	resolved := encodeRecord(pinned(tx, spec, args[4:]))
	tx.Emit(positioned{idOf(args, args[3]), parseRecord(resolved)})
	return resp.Bulk(resolved)
}

// confirm returns when this node's state is recent enough for the client's first look. One
// that has said READONLY goes on without, when nobody answers soon.
func (b *Blocker) confirm(c *commands.Client, g *group, r *reader) error {
	limit, readOnly := b.node.RequestTimeout, c.State().ReadOnly && shard.Loaded(g.Group)
	if readOnly {
		limit = commands.StaleAfter
	}
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	lookups := make([][]byte, len(r.keys)) // they expire the streams that are due
	for i, key := range r.keys {
		lookups[i] = commands.EncodeCommand(nil, r.db, []string{commands.KeyVersion.Name, key})
	}
	if _, err := shard.Read(ctx, g.Group, lookups); err != nil && !readOnly {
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
