package block

import (
	"context"
	"slices"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	blockstate "coordd/commands/state/block"
	"coordd/internal/submit"
)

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
	cmd := core.EncodeCommand(nil, r.db, g.b.self().Position(r.id.Number, args))
	future := g.Submit(ctx, [][]byte{cmd}, submit.Options{})
	queued()
	replies, err := future.Wait()
	if err != nil {
		return args, false
	}
	if reply := parseReply(replies[0]); !reply.IsError() {
		return blockstate.ParsePosition(reply), true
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
	cmd := core.EncodeCommand(nil, 0, g.b.self().Flush(g.b.nextID().Number))
	submit.Post(g.b.ctx, g, positionTimeout, [][]byte{cmd}, submit.Options{}) // after an error they start with their first read
}
