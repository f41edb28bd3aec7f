package session

import (
	"bytes"
	"context"
	"slices"
	"strings"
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

// propose commits the share's next chunk. It keeps waiting if the client disconnects.
func (x *executor) propose(g shard.Group, sh *share) {
	calls := x.nextWrites(sh)
	if x.throttle(calls); sh.resumed {
		if calls = x.admitAgain(sh, calls); len(calls) == 0 {
			return
		}
	}
	calls, scripts := x.admitScripts(sh, calls)
	defer sh.endScripts(scripts)
	if len(calls) == 0 {
		return
	}
	ctx := x.contextOf(sh)
	if sh.err = x.provideScripts(g, sh, calls); sh.err != nil {
		return
	}
	if x.mayImitateRefusal(sh.group, calls) { // or else the replica is only replaying its log
		if _, err := g.ReadIndex(ctx); err != nil {
			sh.err = x.node.Unavailable
			return
		}
	}
	if size := int64(min(sizeOf(calls), bulkInFlight)); size >= bulkBytes {
		bulk := x.backend.bulk[sh.group]
		if bulk.Acquire(ctx, size) != nil {
			sh.err = x.node.Unavailable
			return
		}
		defer bulk.Release(size)
	}
	cmds := x.prepare(ctx, g, sh, calls)
	if sh.err != nil {
		return
	}
	replies, err := x.turn.Propose(x.backend.inLane(ctx, sh.class() == commands.RenewalBatch), g, cmds)
	x.backend.proposed(len(cmds), replies, err)
	x.accept(sh, replies, err)
	if sh.grewData() {
		x.backend.refreshMemory(ctx, g)
	}
	// The MONITOR lines of a script's calls must precede those of the connection's next request.
	if messages := x.state.Told() || x.node.Observer.Monitor() != nil && slices.ContainsFunc(calls, x.runsOthers); messages || err == nil {
		x.backend.awaitPushes(ctx, g, messages, pushWaitOf(sh))
	}
}

// nextWrites returns the calls of a share's next chunk.
func (x *executor) nextWrites(sh *share) []call {
	calls := sh.next()
	if sh.window > 0 {
		calls = calls[:min(len(calls), sh.window)]
	}
	if sh.bytes <= chunkBytes || !x.node.Replication.Batches() {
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
func (x *executor) admitAgain(sh *share, calls []call) []call {
	if sh.deferrals > 0 && time.Since(sh.deferred) > x.node.RequestTimeout {
		sh.err = x.node.Unavailable
		return nil
	}
	if sh.deferrals > 0 && x.replies.Wait(x.contextOf(sh), largeReply) { // it may have been deferred for memory
		x.replies.Release(largeReply)
	}
	refusal := x.node.growthRefusal(sh.group)
	if refusal == "" {
		return calls
	}
	switch grows := slices.IndexFunc(calls, x.grows); grows {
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
// A command with a wrapper is left to apply.
func (x *executor) grows(c call) bool {
	if c.spec.Name != commands.ExecName {
		return x.node.Table.Grows(c.spec, c.args)
	}
	return slices.ContainsFunc(commands.TransactionCalls(c.args), func(inner commands.Call) bool {
		spec, _ := x.node.Table.Resolve(inner.Args)
		return spec != nil && x.node.Table.Grows(spec, inner.Args)
	})
}

// throttle applies backpressure to a chunk that may grow the data while eviction is behind. A large
// one waits longer, because eviction queues behind such writes and a few would double the data.
func (x *executor) throttle(calls []call) {
	grows := func(c call) bool {
		if r := commands.DecodeRequest(c.args); r.LeaseUser != nil { // a renewal must not wait
			c.spec, _ = x.node.Table.Resolve(r.Command)
			c.args = r.Command
		}
		return x.runsOthers(c) || x.node.Table.Grows(c.spec, c.args)
	}
	e := x.node.Evictor
	if !e.Behind() || !slices.ContainsFunc(calls, grows) {
		return
	}
	began, large := time.Now(), sizeOf(calls) >= bulkBytes
	e.Throttle()
	for large && e.Behind() && time.Since(began) < x.node.RequestTimeout/2 {
		e.Throttle()
	}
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

// grewData reports whether the memory must be measured before the share's last chunk is answered.
func (sh *share) grewData() bool {
	return sh.err == nil && sh.outcome&commands.GrewData != 0 && sh.class() != commands.RenewalBatch
}

// mayImitateRefusal reports whether a reply that looks like a refusal would be a script's own.
func (x *executor) mayImitateRefusal(group int, calls []call) bool {
	return x.router.IsV1(group) && slices.ContainsFunc(calls, x.runsOthers)
}

// prepare returns calls as the log takes them, or sets sh.err.
func (x *executor) prepare(ctx context.Context, g shard.Group, sh *share, calls []call) [][]byte {
	x.reads.Announce()
	if !sh.resumed {
		sh.judge = x.client.Judge()
	}
	if sh.err = x.confirmRules(ctx, sh.judge, sh.group, calls); sh.err != nil {
		return nil
	}
	sh.v1, sh.batch, sh.sent = x.mayImitateRefusal(sh.group, calls), x.node.Replication.Batches(), len(calls)
	wrapped := x.withMetadata(g, sh.group, calls)
	if !sh.batch {
		return x.encodeWithOrigin(g, wrapped)
	}
	header := commands.BatchHeader{Class: sh.class(), Deferrals: sh.deferrals, Budget: x.node.Memory.Budget()}
	wrapped, header.WantsIndex = x.withMessageOrder(sh.group, calls, wrapped)
	if sh.scripts > 0 {
		if header.Origin = x.origin(g); strings.HasPrefix(header.Origin, shard.RelayPrefix) { // that takes a wrapper
			header.Origin = ""
			return [][]byte{bytes.Join(slices.Insert(x.encodeWithOrigin(g, wrapped), 0, header.Append(nil)), nil)}
		}
	}
	batch := header.Append(make([]byte, 0, commands.MaxBatchHeader+len(header.Origin)+sizeOf(wrapped)))
	for i := range wrapped {
		batch = commands.EncodeCommand(batch, x.state.DB, wrapped[i].args)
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
func (x *executor) accept(sh *share, replies [][]byte, err error) {
	if sh.err = err; err != nil {
		return
	}
	if !sh.batch {
		sh.replies = append(sh.replies, replies...)
		return
	}
	sh.outcome, sh.replies = commands.CutBatchReplies(sh.replies, replies[0])
	x.recordMessages(sh.group, sh.calls[sh.from:][:len(sh.replies)], replies[0])
	x.hold(sh, len(replies[0]))
	if len(sh.replies) > 0 || sh.outcome&commands.StoppedAtRead != 0 {
		sh.window, sh.deferrals = max(minWindow, 2*len(sh.replies)), 0
	} else if sh.deferrals++; sh.deferrals == 1 {
		sh.deferred = time.Now()
	}
}
