package shards

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime/debug"

	"coordd/commands"
	"coordd/commands/shard"
	"coordd/internal/varint"
	"coordd/raftfsm"
	"coordd/resp"
)

func (g *group) View(ctx context.Context, cmds [][]byte) (replies []resp.Reply, err error) {
	r, now, err := g.readLocally(ctx)
	if err != nil {
		return nil, err
	}
	if r != nil {
		replies, err = r.engine.ViewConfirmed(ctx, now, rand.Uint64(), cmds)
	}
	if r == nil || errors.Is(err, raftfsm.ErrUnavailable) { // the replica may have moved
		body := appendFields(nil, cmds...)
		replies, err = g.views.do(ctx, views{body, len(cmds), shard.IsPartial(ctx)}, len(body))
	}
	if err != nil {
		return nil, err
	}
	return replies, g.cluster.cfg.AfterRead(ctx, g.id)
}

// views is a copy of one caller's commands, since the caller may give up before they are sent.
type views struct {
	body    []byte
	count   int
	partial bool
}

func (g *group) sendViews(ctx context.Context, requests []views) ([][]resp.Reply, error) {
	body := requests[0].body
	for _, r := range requests[1:] {
		body = append(body, r.body...)
	}
	var wire []byte
	unanswered := varint.Reader{Rest: body}
	answers := make([][]resp.Reply, len(requests))
	for i, r := range requests {
		answers[i] = make([]resp.Reply, 0, r.count)
		received := 0
		for range r.count {
			if len(wire) == 0 && r.partial && received >= pageBytes {
				unanswered.Bytes()
				continue
			}
			if len(wire) == 0 {
				var err error
				if wire, err = g.call(ctx, viewCall, unanswered.Rest); err != nil {
					return nil, err
				}
				g.views.large.Store(len(wire) >= pageBytes)
			}
			unanswered.Bytes()
			reply, n, err := resp.ParseDeep(wire)
			if err != nil {
				return nil, fmt.Errorf("reply from the leader of group %d: %w", g.id, err)
			}
			answers[i], wire, received = append(answers[i], reply), wire[n:], received+n
		}
	}
	return answers, nil
}

func (c *Cluster) serveView(ctx context.Context, r request) (wire []byte, err error) {
	now, err := c.readIndex(ctx, r.log)
	if err != nil {
		return nil, err
	}
	for in := (varint.Reader{Rest: r.body}); in.More() && len(wire) < pageBytes; { // the caller sends the rest again
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		reply, err := c.view(ctx, r.engine, now, in.Bytes())
		if err != nil {
			return nil, err
		}
		wire = reply.Append(wire, resp.Wire)
	}
	return wire, nil
}

// view runs one encoded read. Unless the group is unavailable, its failure spares the rest of the batch, and the node.
func (c *Cluster) view(ctx context.Context, e *commands.Engine, now int64, cmd []byte) (reply resp.Reply, err error) {
	defer func() {
		if cause := recover(); cause != nil {
			c.cfg.Log.Error("a forwarded read panicked", "panic", cause, "stack", string(debug.Stack()))
			reply = resp.Error("ERR internal error, see the log of the group's leader")
		}
	}()
	switch replies, err := e.ViewConfirmed(ctx, now, rand.Uint64(), [][]byte{cmd}); {
	case errors.Is(err, raftfsm.ErrUnavailable):
		return reply, err
	case err != nil:
		return resp.Error("ERR " + err.Error()), nil
	default:
		return replies[0], nil
	}
}
