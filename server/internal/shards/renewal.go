package shards

import (
	"context"
	"slices"

	"coordd/commands/core"
	"coordd/internal/renewal"
	"coordd/internal/stall"
	"coordd/internal/submit"
	"coordd/internal/varint"
	"coordd/raftfsm"
)

// announceStall passes a notice to all groups, if this node leads the stalled one.
func (c *Cluster) announceStall(stalled int, notice stall.Notice) {
	raft := c.raft.Load()
	if raft == nil {
		return
	}
	log := raft.Group(uint32(stalled))
	if log == nil || !log.Leads() {
		return
	}
	cmds := [][]byte{core.EncodeCommand(nil, 0, notice.Postpone())}
	for id := First; id <= c.Map().Groups; id++ {
		submit.Post(context.Background(), raft.Route(uint32(id)), renewal.Timeout, cmds, submit.Options{Renewal: true})
	}
}

// awaitEarly returns the replies to early renewals.
func (g *group) awaitEarly(ctx context.Context, cmds [][]byte, future submit.Future) ([][]byte, error) {
	replies, err := future.Wait()
	// The entries before a committed renewal may take its slot away, and then only apply can tell.
	if err == renewal.ErrCommitted && g.cluster.cfg.KeepsSlots(ctx, g.id) {
		if replies, err := g.earlyReplies(ctx, cmds); err == nil {
			return replies, nil
		}
	}
	if err == renewal.ErrCommitted {
		replies, err = g.route().Submit(ctx, cmds, submit.Options{Renewal: true}).Wait()
	}
	if err != nil || !slices.ContainsFunc(replies, renewal.IsCommitted) {
		return replies, err
	}
	early, err := g.earlyReplies(ctx, cmds) // some wait for a held key
	if err != nil {
		return nil, raftfsm.ErrUnknownOutcome
	}
	for i, reply := range replies {
		if renewal.IsCommitted(reply) {
			replies[i] = early[i]
		}
	}
	return replies, nil
}

// earlyReplies asks the leader for commands.Engine.EarlyReply, since this node's replica may be behind or missing.
func (g *group) earlyReplies(ctx context.Context, cmds [][]byte) ([][]byte, error) {
	var body []byte
	for _, cmd := range cmds {
		body = varint.AppendBytes(body, cmd)
	}
	body, err := g.route().Call(ctx, earlyRepliesCall, body)
	if err != nil {
		return nil, err
	}
	in, replies := varint.Reader{Rest: body}, make([][]byte, len(cmds))
	for i := range replies {
		replies[i] = in.Bytes()
	}
	return replies, in.Err
}

func (c *Cluster) serveEarlyReplies(_ context.Context, log *raftfsm.Group, _ string, body []byte) (replies []byte, err error) {
	r, err := c.replicaOf(log)
	if err != nil {
		return nil, err
	}
	in := varint.Reader{Rest: body}
	for in.More() {
		replies = varint.AppendBytes(replies, r.engine.EarlyReply(in.Bytes()))
	}
	return replies, in.Err
}
