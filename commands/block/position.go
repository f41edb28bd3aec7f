package block

import (
	"context"
	"slices"
	"time"

	"coordd/commands"
	"coordd/internal/logcmd"
	"coordd/internal/submit"
	"coordd/resp"
	"coordd/store"
)

// An XREAD starts at a position in each stream. "$" means the last ID at the time of the first attempt, so
// that attempt replaces it, from the state that it reads anyway. No later step sees a "$".

// resolve returns an XREAD in which each "$" is replaced by the last ID of its stream.
func resolve(spec *commands.Spec, args []string, lastID func(key string) (string, error)) (resolved []string, err error) {
	keys := slices.Collect(spec.Keys.In(args))
	resolved = slices.Clone(args)
	for _, at := range keys {
		if id := at + len(keys); id < len(args) && args[id] == "$" {
			if resolved[id], err = lastID(args[at]); err != nil {
				return nil, err
			}
		}
	}
	return resolved, nil
}

// resolveIn is resolve for the streams of one group.
func resolveIn(tx *store.Tx, spec *commands.Spec, args []string) []string {
	resolved, _ := resolve(spec, args, func(key string) (string, error) {
		s, _ := tx.Stream(key) // XREAD reports a wrong type
		last := s.Last()
		return decimal(last.Millis) + "-" + decimal(last.Seq), nil
	})
	return resolved
}

// StartsAtEnd reports whether a blocking read has the ID "$". Repeating it would skip entries.
func (r *Request) StartsAtEnd() bool {
	args := commands.DecodeRequest(r.Args).Leased
	streams := len(slices.Collect(r.Spec.Keys.In(args)))
	return slices.Contains(args[len(args)-streams:], "$")
}

// positionTimeout bounds the wait for coordd.position. A node that is configured for
// stale reads must go on serving them without a leader.
const positionTimeout = 500 * time.Millisecond

// logPosition resolves "$" in the log, ahead of every write that this node receives
// later. If the log cannot, args is returned unchanged.
func (g *group) logPosition(r *reader, args []string, queued func()) (resolved []string, ok bool) {
	ctx, cancel := context.WithTimeout(context.Background(), positionTimeout)
	defer cancel()
	cmd := commands.EncodeCommand(nil, r.db, append(g.b.logArgs(logcmd.Position, r.id.number), args...))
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
	cmd := commands.EncodeCommand(nil, 0, g.b.logArgs(logcmd.Position, g.b.nextID().number))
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
	resolved := encodeRecord(resolveIn(tx, spec, args[4:]))
	tx.Emit(positioned{idOf(args, args[3]), parseRecord(resolved)})
	return resp.Bulk(resolved)
}
