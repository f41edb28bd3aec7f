package route

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"coordd/internal/varint"
	"coordd/internal/wait"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/rpc"
)

// Handler serves Route.Call on a group's leader, for the node with ID from.
type Handler func(ctx context.Context, from string, body []byte) ([]byte, error)

// callLimit bounds an attempt without a deadline, so that the handler of a caller that is gone ends.
const callLimit = time.Minute

// pingAfter is well below the time after which package peer drops a connection without any reply.
const pingAfter = 2500 * time.Millisecond

// The last byte of a reply to rpc.GroupCall says what precedes it.
const (
	callReply byte = iota
	callError
)

// Call sends an idempotent request to the handler of that name (Config.GroupCalls) on the
// group's leader, and repeats it across failovers. If ctx ends first the error is
// ErrUnavailable. An error of a handler on another node keeps only its text.
func (r *Route) Call(ctx context.Context, name string, body []byte) ([]byte, error) {
	for {
		reply, err := r.callOnce(ctx, name, body)
		if !errors.Is(err, cluster.ErrNotLeader) {
			return reply, err
		}
		if r.table.cfg.Context.Err() != nil || !wait.Sleep(ctx, cluster.RetryDelay) {
			return nil, cluster.ErrUnavailable
		}
	}
}

// callOnce returns ErrNotLeader if the call should be repeated.
func (r *Route) callOnce(ctx context.Context, name string, body []byte) ([]byte, error) {
	t := r.table
	leader, _ := r.leader()
	if leader.ID == "" || leader.ID == t.cfg.Self.ID {
		return t.runCall(ctx, r.ID, name, t.cfg.Self.ID, body)
	}
	limit := callLimit
	if end, ok := ctx.Deadline(); ok {
		limit = max(0, time.Until(end))
	}
	request := binary.AppendUvarint(make([]byte, 0, len(name)+len(body)+24), uint64(r.ID))
	request = append(varint.AppendBytes(binary.AppendUvarint(request, uint64(limit)), name), body...)
	pinged := time.Now()
	reply, err := t.calls.CallWhile(ctx, leader, rpc.GroupCall, request, t.cfg.Activity, func() bool {
		if time.Since(pinged) > pingAfter {
			t.calls.Notify(leader, rpc.Terms, nil)
			pinged = time.Now()
		}
		current, _ := r.Leader()
		return current == leader.ID || current == ""
	})
	switch last := len(reply) - 1; {
	case err != nil || last < 0:
		return nil, cluster.ErrNotLeader
	case reply[last] == callError:
		return nil, errors.New(string(reply[:last]))
	default:
		return reply[:last], nil
	}
}

func (t *Table) serveCall(req rpc.Request) ([]byte, error) {
	r := varint.Reader{Rest: req.Body}
	group, limit, name := uint32(r.Uint()), time.Duration(r.Uint()), r.Text()
	if r.Err != nil {
		return nil, r.Err
	}
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	switch reply, err := t.runCall(ctx, group, name, req.From.Node, r.Rest); {
	case errors.Is(err, cluster.ErrNotLeader):
		return nil, err
	case err != nil:
		return append([]byte(err.Error()), callError), nil
	default:
		return slices.Concat(reply, []byte{callReply}), nil
	}
}

func (t *Table) runCall(ctx context.Context, group uint32, name, from string, body []byte) ([]byte, error) {
	l := t.Local(group)
	if l == nil {
		return nil, cluster.ErrNotLeader
	}
	serving, handler := l.Writes.Serving(), l.handler(name)
	if serving == nil {
		return nil, cluster.ErrNotLeader
	}
	if handler == nil {
		return nil, fmt.Errorf("unknown group call %q", name)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(serving, cancel)()
	reply, err := handler(ctx, from, body)
	if err != nil && (ctx.Err() != nil || !l.Leads() || errors.Is(err, cluster.ErrUnavailable)) {
		return nil, cluster.ErrNotLeader
	}
	return reply, err
}

// The calls of this package. The names are on the wire and never change.
const (
	callQuorum = "raftfsm.quorum"
	callLeftAt = "raftfsm.left"
	callSkip   = "raftfsm.skip"
)

func (l *Local) handler(name string) Handler {
	switch name {
	case callQuorum:
		return func(ctx context.Context, _ string, _ []byte) ([]byte, error) {
			_, err := l.Reads.ReadIndex(ctx)
			return nil, err
		}
	case callSkip:
		return func(_ context.Context, _ string, body []byte) ([]byte, error) {
			ms, _ := binary.Varint(body)
			if l.SkipTo(ms) != nil || l.Skipped() < ms {
				return nil, cluster.ErrUnavailable
			}
			return nil, nil
		}
	case callLeftAt:
		return func(ctx context.Context, _ string, id []byte) ([]byte, error) {
			if !l.Reads.CommittedWithout(ctx, string(id)) {
				return nil, nil
			}
			return binary.AppendUvarint(nil, l.Applied()), nil
		}
	}
	return l.Handler(name)
}

// ConfirmQuorum returns nil once a group's leader has heard from a majority. A local replica is
// then up to date.
func (t *Table) ConfirmQuorum(ctx context.Context, group uint32) (err error) {
	if l := t.Route(group).serving(); l != nil {
		_, err = l.Reads.ReadIndex(ctx)
	} else {
		_, err = t.Route(group).Call(ctx, callQuorum, nil)
	}
	return err
}

// HasLeft reports whether a group has committed a configuration without a node.
func (t *Table) HasLeft(ctx context.Context, group uint32, id string) bool {
	if l := t.Route(group).serving(); l != nil {
		return l.Reads.CommittedWithout(ctx, id)
	}
	_, left := t.LeftAt(ctx, group, id)
	return left
}

// LeftAt asks a group's leader for a committed index at which a node is not in the group.
func (t *Table) LeftAt(ctx context.Context, group uint32, id string) (index uint64, left bool) {
	reply, err := t.Route(group).Call(ctx, callLeftAt, []byte(id))
	r := varint.Reader{Rest: reply}
	index = r.Uint()
	return index, err == nil && r.Err == nil
}

// SkipTo returns once a group has been fast-forwarded by at least ms in total.
func (t *Table) SkipTo(ctx context.Context, group uint32, ms int64) error {
	_, err := t.Route(group).Call(ctx, callSkip, binary.AppendVarint(nil, ms))
	return err
}
