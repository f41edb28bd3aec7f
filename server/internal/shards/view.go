package shards

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"slices"

	"coordd/commands"
	"coordd/frontend/shard"
	"coordd/internal/renewal"
	"coordd/internal/varint"
	"coordd/raftfsm"
	"coordd/resp"
)

func (g *group) View(ctx context.Context, cmds [][]byte) (replies []resp.Reply, err error) {
	r, now, err := g.replicaForView(ctx)
	if err != nil {
		return nil, err
	}
	if r != nil {
		replies, err = r.engine.ViewConfirmed(ctx, now, rand.Uint64(), cmds)
	}
	if r == nil || errors.Is(err, raftfsm.ErrUnavailable) { // the replica may have moved
		replies, err = g.forwardReads(ctx, cmds)
	}
	if err != nil {
		return nil, err
	}
	return replies, g.cluster.cfg.AfterRead(ctx, g.id)
}

// replicaForView is readLocally, but also returns nil if the read is for the leader, or is urgent and the replica lags too far.
func (g *group) replicaForView(ctx context.Context) (r *replica, now int64, err error) {
	if shard.IsAtLeader(ctx) {
		return nil, 0, nil
	}
	if !renewal.IsUrgentRead(ctx) {
		return g.readLocally(ctx)
	}
	attempt, cancel := context.WithTimeout(ctx, renewal.ReplicaWait)
	defer cancel()
	r, now, err = g.readLocally(attempt)
	if err != nil && attempt.Err() != nil && ctx.Err() == nil {
		return nil, 0, nil
	}
	return r, now, err
}

// behindBacklog is the reply to a read in a tryViewCall that would have to wait for a backlog of expiry.
// The leader runs no further read of that call.
var behindBacklog = resp.Error("BACKLOG the read must wait for expiry")

func isBehindBacklog(r resp.Reply) bool { return r.IsError() && r.Str == behindBacklog.Str }

// forwardReads runs reads at the leader. One that must wait for a backlog is sent again in separate
// batches, so that it delays no other caller. Those after it go with it, which keeps their order.
func (g *group) forwardReads(ctx context.Context, cmds [][]byte) ([]resp.Reply, error) {
	replies, err := g.tryViews.read(ctx, cmds)
	first := slices.IndexFunc(replies, isBehindBacklog)
	if err != nil || first < 0 {
		return replies, err
	}
	read := g.views.read
	if shard.IsAtLeader(ctx) { // its transaction may have stopped expiry, for whose end those batches wait
		read = g.views.readAlone
	}
	rest, err := read(ctx, cmds[first:])
	return append(replies[:first], rest...), err
}

// viewSender sends batches of reads to the leader of a group.
type viewSender struct {
	group   *group
	call    string // viewCall or tryViewCall
	batches batcher[views, []resp.Reply]
}

func newViewSender(g *group, call string) *viewSender {
	s := &viewSender{group: g, call: call}
	s.batches.send = s.send
	return s
}

func (s *viewSender) read(ctx context.Context, cmds [][]byte) ([]resp.Reply, error) {
	body := appendFields(nil, cmds...)
	return s.batches.do(ctx, views{body, len(cmds), shard.IsPartial(ctx)}, len(body))
}

// readAlone is read outside the batches.
func (s *viewSender) readAlone(ctx context.Context, cmds [][]byte) ([]resp.Reply, error) {
	answers, err := s.send(ctx, []views{{appendFields(nil, cmds...), len(cmds), shard.IsPartial(ctx)}})
	if err != nil {
		return nil, err
	}
	return answers[0], nil
}

// views is a copy of one caller's commands, since the caller may give up before they are sent.
type views struct {
	body    []byte
	count   int
	partial bool
}

func (s *viewSender) send(ctx context.Context, requests []views) ([][]resp.Reply, error) {
	body := requests[0].body
	for _, r := range requests[1:] {
		body = append(body, r.body...)
	}
	var wire []byte
	unanswered := varint.Reader{Rest: body}
	answers := make([][]resp.Reply, len(requests))
	for i, r := range requests {
		answers[i] = make([]resp.Reply, 0, r.count)
		received, postponed := 0, false
		for range r.count {
			hasEnough := r.partial && received >= pageBytes
			if len(wire) == 0 && (hasEnough || postponed) {
				unanswered.Bytes()
				continue
			}
			if len(wire) == 0 {
				var err error
				if wire, err = s.group.call(ctx, s.call, unanswered.Rest); err != nil {
					return nil, err
				}
				s.batches.large.Store(len(wire) >= pageBytes)
			}
			unanswered.Bytes()
			reply, n, err := resp.ParseDeep(wire)
			if err != nil {
				return nil, fmt.Errorf("reply from the leader of group %d: %w", s.group.id, err)
			}
			answers[i], wire, received = append(answers[i], reply), wire[n:], received+n
			postponed = s.call == tryViewCall && isBehindBacklog(reply)
		}
	}
	return answers, nil
}

func (c *Cluster) serveView(ctx context.Context, r request) ([]byte, error) {
	return c.runViews(ctx, r, nil)
}

func (c *Cluster) serveTryView(ctx context.Context, r request) ([]byte, error) {
	return c.runViews(ctx, r, &behindBacklog)
}

func (c *Cluster) runViews(ctx context.Context, r request, onBacklog *resp.Reply) (wire []byte, err error) {
	now, err := c.readIndex(ctx, r.log)
	if err != nil {
		return nil, err
	}
	for in := (varint.Reader{Rest: r.body}); in.More() && len(wire) < pageBytes; { // the caller sends the rest again
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		v := r.engine.Views(now, 0)
		v.Confirmed(ctx)
		v.OnBacklog(onBacklog)
		reply, err := c.view(&v, in.Bytes())
		if err != nil {
			return nil, err
		}
		wire = reply.Append(wire, resp.Wire)
		if isBehindBacklog(reply) {
			break
		}
	}
	return wire, nil
}

// view runs one encoded read. Unless it has given up waiting for the log, its failure spares the rest of the batch, and the node.
func (c *Cluster) view(v *commands.Views, cmd []byte) (reply resp.Reply, err error) {
	defer func() {
		if cause := recover(); cause != nil {
			c.cfg.Log.Error("a forwarded read panicked", "panic", cause, "stack", string(debug.Stack()))
			reply = resp.Error("ERR internal error, see the log of the group's leader")
		}
	}()
	replies, err := v.RunEncoded(rand.Uint64(), [][]byte{cmd})
	switch {
	case v.Err() != nil:
		return reply, err
	case err != nil:
		return resp.Error("ERR " + err.Error()), nil
	default:
		return replies[0], nil
	}
}
