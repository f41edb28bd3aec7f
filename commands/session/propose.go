package session

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"time"

	"coordd/commands"
	"coordd/commands/shard"
)

const (
	// chunkBytes of arguments end a chunk of writes, so that it fills one log entry.
	chunkBytes = 1 << 20
	// minWindow is how many calls a chunk may have after apply has stopped the last one early.
	minWindow = 16

	// Chunks of bulkBytes or more wait on their node while it has bulkInFlight bytes of them in
	// a group's log. Small ones pass them, so they wait for two or three entries at most.
	bulkBytes    = 64 << 10
	bulkInFlight = 2 * chunkBytes

	// renewalBytes limits a chunk that goes ahead of others because it renews a lease.
	renewalBytes = 16 << 10
)

// propose hands the share's next chunk to the log. It waits on when the client
// goes: what was proposed will be carried out.
func (s *Session) propose(g shard.Group, sh *share) {
	calls := s.nextWrites(sh)
	if s.throttle(calls); sh.resumed {
		if calls = s.admitAgain(sh, calls); len(calls) == 0 {
			return
		}
	}
	calls, scripts := s.admitScripts(sh, calls)
	defer scripts.end(sh)
	if len(calls) == 0 {
		return
	}
	ctx := s.contextOf(sh)
	if sh.err = s.provideScripts(g, sh, calls); sh.err != nil {
		return
	}
	if size := int64(min(sizeOf(calls), bulkInFlight)); size >= bulkBytes {
		bulk := s.h.bulk[sh.group]
		if bulk.Acquire(ctx, size) != nil {
			sh.err = s.cfg.Unavailable
			return
		}
		defer bulk.Release(size)
	}
	cmds := s.prepare(ctx, g, sh, calls)
	if sh.err != nil {
		return
	}
	replies, err := s.submit(s.h.inLane(ctx, sh.class()), g, cmds)
	s.h.proposed(len(cmds), replies, err)
	s.accept(sh, replies, err)
	if s.state.Told() || s.monitorsScripts(calls) {
		s.awaitMessages(ctx, g)
	} else if err == nil {
		s.h.awaitInvalidations(ctx, g)
	}
}

// nextWrites returns the calls of a share's next chunk.
func (s *Session) nextWrites(sh *share) []call {
	calls := sh.rest()
	if sh.window > 0 {
		calls = calls[:min(len(calls), sh.window)]
	}
	if sh.bytes <= chunkBytes || !s.h.batches() {
		return calls
	}
	room := chunkBytes
	for i := range calls {
		if room -= size(calls[i].args); room < 0 && i > 0 {
			return calls[:i]
		}
	}
	return calls
}

// admitAgain repeats the checks whose result may have changed since the pipeline was admitted.
// It returns the calls that may be proposed now; if there are none, it has answered.
func (s *Session) admitAgain(sh *share, calls []call) []call {
	if sh.deferrals > 0 && time.Since(sh.deferred) > s.cfg.RequestTimeout {
		sh.err = s.cfg.Unavailable
		return nil
	}
	if sh.deferrals > 0 && s.replies.Wait(s.contextOf(sh), largeReply) { // it may have been deferred for memory
		s.replies.Release(largeReply)
	}
	refusal := s.growthRefusal(sh.group)
	if refusal == "" {
		return calls
	}
	switch grows := slices.IndexFunc(calls, s.grows); grows {
	case -1:
		return calls
	case 0:
		sh.refuseNext(refusal)
		return nil
	default:
		return calls[:grows]
	}
}

// grows reports whether a call, or a command of its transaction, is refused above maxmemory.
func (s *Session) grows(c call) bool {
	if c.spec.Name != commands.ExecName {
		return s.cfg.Table.Grows(c.spec, c.args)
	}
	return slices.ContainsFunc(commands.TransactionCalls(c.args), func(inner commands.Call) bool {
		spec, _ := s.cfg.Table.Resolve(inner.Args)
		return spec != nil && s.cfg.Table.Grows(spec, inner.Args)
	})
}

// class is that of the share's batches.
func (sh *share) class() commands.BatchClass {
	switch {
	case sh.classes&(1<<commands.SlowBatch) != 0:
		return commands.SlowBatch
	case sh.classes&(1<<commands.RenewalBatch) != 0 && sh.bytes <= renewalBytes:
		return commands.RenewalBatch
	}
	return commands.FastBatch
}

// inLane marks the context of renewals.
func (h *Handler) inLane(ctx context.Context, class commands.BatchClass) context.Context {
	if class != commands.RenewalBatch || h.cfg.Renewal == nil {
		return ctx
	}
	return h.cfg.Renewal(ctx)
}

// batches reports whether the log takes batches.
func (h *Handler) batches() bool { return h.cfg.Batches != nil && h.cfg.Batches() }

// prepare returns calls as the log takes them, or sets sh.err.
func (s *Session) prepare(ctx context.Context, g shard.Group, sh *share, calls []call) [][]byte {
	s.announce()
	if !sh.resumed {
		sh.judge = s.client.Judge()
	}
	if sh.err = s.confirmPermission(ctx, sh.judge, sh.group, calls); sh.err != nil {
		return nil
	}
	sh.v1, sh.batch, sh.sent = s.isV1(sh.group), s.h.batches(), len(calls)
	wrapped := s.withVerdict(sh.group, s.annotated(g, s.signed(calls)))
	if !sh.batch {
		return s.withOrigin(g, encode(s.state.DB, wrapped))
	}
	header := commands.BatchHeader{Class: sh.class(), Deferrals: sh.deferrals, Budget: s.cfg.Budget()}
	if sh.scripts > 0 {
		return [][]byte{bytes.Join(slices.Insert(s.withOrigin(g, encode(s.state.DB, wrapped)), 0, header.Append(nil)), nil)}
	}
	batch := header.Append(make([]byte, 0, commands.MaxBatchHeader+sizeOf(wrapped)))
	for i := range wrapped {
		batch = commands.EncodeCommand(batch, s.state.DB, wrapped[i].args)
	}
	return [][]byte{batch}
}

// logCommands is how many commands prepare has made of the share's chunk.
func (sh *share) logCommands() int {
	if sh.batch {
		return 1
	}
	return sh.sent
}

// accept takes the log's answer to a chunk. It does not block.
func (s *Session) accept(sh *share, replies [][]byte, err error) {
	if sh.err = err; err != nil {
		return
	}
	if !sh.batch {
		sh.replies = append(sh.replies, replies...)
		return
	}
	sh.outcome, sh.replies = commands.CutBatchReplies(sh.replies, replies[0])
	s.hold(sh, len(replies[0]))
	if sh.outcome&commands.GrewData != 0 && s.cfg.CheckMemory != nil {
		s.cfg.CheckMemory()
	}
	if len(sh.replies) > 0 || sh.outcome&commands.StoppedAtRead != 0 {
		sh.window, sh.deferrals = max(minWindow, 2*len(sh.replies)), 0
	} else if sh.deferrals++; sh.deferrals == 1 {
		sh.deferred = time.Now()
	}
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

// awaitMessages returns when the messages and invalidations that came before a
// reply are on their way, since the client may count on their order. On a node
// that does not lead, the reply can be quicker than the entry.
func (s *Session) awaitMessages(ctx context.Context, g shard.Group) {
	if _, err := g.ReadIndex(ctx); err == nil && s.cfg.Delivered != nil {
		s.cfg.Delivered()
	}
	if s.h.anyTracks() {
		s.cfg.Invalidations.AwaitSent()
	}
}

// anyTracks reports whether a client of this node caches keys.
func (h *Handler) anyTracks() bool { return h.cfg.Invalidations != nil && h.cfg.Invalidations.Active() }

// awaitInvalidations returns when this node's clients have been told of the writes that a group has
// acknowledged. A program that caches on one connection and writes on another relies on that.
func (h *Handler) awaitInvalidations(ctx context.Context, g shard.Group) {
	if h.anyTracks() {
		_, _ = g.ReadIndex(ctx) // the write stands, so its reply does too
		h.cfg.Invalidations.AwaitSent()
	}
}

// encode puts the calls into the log's form, all in one buffer. The buffer is a
// new one each time, because the log keeps it.
func encode(db int, calls []call) [][]byte {
	buf := make([]byte, 0, sizeOf(calls))
	cmds := make([][]byte, len(calls))
	for i := range calls {
		from := len(buf)
		buf = commands.EncodeCommand(buf, db, calls[i].args)
		cmds[i] = buf[from:len(buf):len(buf)]
	}
	return cmds
}

// sizeOf is how many bytes calls take in a log entry.
func sizeOf(calls []call) (n int) {
	for i := range calls {
		n += size(calls[i].args)
	}
	return n
}
