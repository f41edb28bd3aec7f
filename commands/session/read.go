package session

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"

	"coordd/commands"
	"coordd/commands/session/internal/output"
	"coordd/commands/shard"
	"coordd/commands/trait"
	"coordd/resp"
)

// read answers the share's next reads from this node's replica, or without one from another node.
func (x *executor) read(g shard.Group, sh *share) {
	if !sh.asked && !sh.resumed {
		sh.judge = x.client.Judge()
	}
	calls := sh.next()
	if write := slices.IndexFunc(calls, call.writes); write >= 0 {
		calls = calls[:write]
	}
	calls, scripts := x.admitScripts(sh, calls)
	defer sh.endScripts(scripts)
	if len(calls) == 0 {
		return
	}
	if !sh.confirmed && (g.Engine() != nil || x.reads.Active()) {
		if sh.now, sh.err = x.confirm(g, sh); sh.err != nil {
			return
		}
		sh.confirmed = true
	}
	if sh.err = x.provideScripts(g, sh, calls); sh.err != nil {
		return
	}
	if sh.err = x.recheck(sh.judge, calls); sh.err != nil {
		return
	}
	x.reads.Announce()
	if e := g.Engine(); e != nil && sh.confirmed {
		x.readLocal(e, sh, calls)
	} else if sh.views, sh.err = x.readRemote(x.contextOf(sh), g, sh.group, calls); sh.err == nil {
		memory, _ := output.Measure(&resp.Reply{Elems: sh.views})
		x.hold(sh, memory)
		sh.err = x.recheck(sh.judge, calls)
	}
	x.reads.AwaitMoves()
	// The reads after a refused one are repeated with it, so that they are not older.
	for i := 1; i < len(sh.views) && !sh.v1; i++ {
		if commands.IsWrongGroup(sh.views[i-1]) {
			sh.views[i] = commands.WrongGroup()
		}
	}
}

// confirm returns the log time once this node's replica is recent enough for the client to read.
// After a short first attempt, which sh.asked skips, it also ends if the client disconnects.
func (x *executor) confirm(g shard.Group, sh *share) (nowMillis int64, err error) {
	if !sh.asked {
		if now, err := g.Read(x.backend.reads.begin(x.loop.on())); err == nil {
			return now, nil
		}
	}
	if x.state.ReadOnly && shard.Loaded(g) { // a stale value, as from a Redis replica
		return g.Now(), nil
	}
	ctx, cancel := context.WithTimeout(cmp.Or(sh.ctx, context.Background()), x.node.RequestTimeout-x.backend.reads.after)
	defer cancel()
	go func() { // ends with ctx
		select {
		case <-x.wire.Gone():
			if !x.wire.Draining() {
				cancel()
			}
		case <-ctx.Done():
		}
	}()
	return g.Read(ctx)
}

// readLocal runs calls until their replies are large. It drops one for which the node has no
// memory, and sets sh.needs.
func (x *executor) readLocal(e *commands.Engine, sh *share, calls []call) {
	sh.v1 = e.FeatureVersion() == 1
	views := e.Views(sh.now, x.state.DB)
	if views.EncodeFor(x.state.Proto); sh.joint {
		views.KeepBrief()
	}
	defer views.Unlock()
	for i, total := 0, 0; i < len(calls); i++ {
		c, spec := &calls[i], calls[i].spec
		sameCommand := i > 0 && c.number == calls[i-1].number
		if total >= largeReply && !sameCommand {
			break
		}
		if i%commands.WarmAtOnce == 0 && i+1 < len(calls) {
			views.Unlock()
			x.prefetch(e, calls[i:])
		}
		if x.state.NoTouch {
			spec = commands.WithoutTouch(spec)
		}
		if c.script > 0 && x.reads.Scripts() != nil {
			spec = commands.WithScriptReads(spec, x.client.Author(c.number), x.reads.Scripts().ScriptRead)
		}
		reply := views.Run(rand.Uint64(), spec, c.args)
		if sh.joint && commands.ExceededRequestLimit(reply) {
			break // the connection's goroutine repeats it
		}
		memory, _ := output.Measure(&reply)
		if memory >= largeReply && !sameCommand {
			if !x.replies.Try(memory) {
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
	if views.Unlock(); x.state.Tracking.On {
		e.Settle() // what led to these values is invalidated before they are sent
	}
}

// prefetch brings the keys of the next reads into the CPU cache.
func (x *executor) prefetch(e *commands.Engine, calls []call) {
	keys := make([]string, 0, commands.WarmAtOnce)
	for i := range calls[:min(len(calls), cap(keys))] {
		if args := calls[i].args; len(args) > 1 {
			keys = append(keys, args[1])
		}
	}
	e.Warm(x.state.DB, keys)
}

// readRemote runs reads on a group that this node does not host, normally in one request. It
// may stop after a large reply.
func (x *executor) readRemote(ctx context.Context, g shard.Group, group int, calls []call) (views []resp.Reply, err error) {
	await := x.state.Told()
	for all := calls; len(calls) > 0; {
		n, logged := 1, x.needsLog(calls[0])
		for n < len(calls) && x.needsLog(calls[n]) == logged {
			n++
		}
		var replies []resp.Reply
		if await = await || logged; logged {
			replies, err = x.readThroughLog(ctx, g, group, calls[:n])
		} else {
			replies, err = x.readBatch(ctx, g, calls[:n])
		}
		if err != nil {
			return nil, err
		}
		views, calls = append(views, replies...), calls[len(replies):]
		if len(replies) < n && calls[0].number != all[len(views)-1].number {
			break
		}
	}
	if await {
		_, err = g.ReadIndex(ctx) // for the effects of the writes that the reads saw
	}
	return views, err
}

func (x *executor) readBatch(ctx context.Context, g shard.Group, calls []call) ([]resp.Reply, error) {
	if x.state.NoTouch {
		calls = slices.Clone(calls)
		for i := range calls {
			calls[i].args = commands.Request{NoTouch: true, View: true, Command: calls[i].args}.Encode()
		}
	}
	if len(calls) > 1 {
		ctx = shard.Partial(ctx)
	}
	return g.View(ctx, encode(x.state.DB, calls))
}

// needsLog reports whether a read runs a script whose calls may have to appear in this
// node's ACL LOG or MONITOR, or be tracked. Only log entries have effects that reach other nodes.
func (x *executor) needsLog(c call) bool {
	if c.script == 0 || x.client.Judge() == nil && x.node.Observer.Monitor() == nil && x.reads.Scripts() == nil {
		return false
	}
	for _, r := range commands.Requests(0, c.args) {
		if spec := x.node.Table.Lookup(r.Inner[0]); spec != nil && spec.Is(trait.Script) {
			return true
		}
	}
	return false
}

func (x *executor) readThroughLog(ctx context.Context, g shard.Group, group int, calls []call) (views []resp.Reply, err error) {
	calls = slices.Clone(calls)
	for i := range calls {
		calls[i].args = commands.ReadThroughLog(calls[i].args)
	}
	replies, err := g.Propose(ctx, x.encodeWithOrigin(g, x.withMetadata(g, group, calls)))
	for _, reply := range replies {
		views = append(views, parseLogReply(reply))
	}
	return views, err
}
