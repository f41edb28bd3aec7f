package raftfsm

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"coordd/raftfsm/peer"
)

// GroupCall serves Route.Call on the leader of g, for the node with ID from. Leadership is
// not confirmed: a handler that reads calls g.Read first. ctx ends at the caller's deadline
// or when this node stops leading. The call is repeated after ErrUnavailable.
type GroupCall = func(ctx context.Context, g *Group, from string, body []byte) ([]byte, error)

// groupCallLimit bounds an attempt without a deadline, so that the handler of a caller that is gone ends.
const groupCallLimit = time.Minute

// The last byte of a reply to verbGroupCall says what precedes it.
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
		if !errors.Is(err, errNotLeader) {
			return reply, err
		}
		select {
		case <-ctx.Done():
			return nil, ErrUnavailable
		case <-r.node.ctx.Done():
			return nil, ErrUnavailable
		case <-time.After(readRetry):
		}
	}
}

// callOnce returns errNotLeader if the call should be repeated.
func (r *Route) callOnce(ctx context.Context, name string, body []byte) ([]byte, error) {
	n, leader := r.node, r.leader()
	if leader.ID == "" || leader.ID == n.id {
		return n.runGroupCall(ctx, r.ID, name, n.id, body)
	}
	limit := groupCallLimit
	if end, ok := ctx.Deadline(); ok {
		limit = max(0, time.Until(end))
	}
	request := binary.AppendUvarint(make([]byte, 0, len(name)+len(body)+24), uint64(r.ID))
	request = binary.AppendUvarint(binary.AppendUvarint(request, uint64(limit)), uint64(len(name)))
	request = append(append(request, name...), body...)
	replies := make(chan []byte, 1)
	n.groupCaller.Go(memberAddressee(leader), verbGroupCall, request, func(b []byte, err error) {
		if err != nil {
			b = nil
		}
		replies <- b
	})
	for tick, pinged := time.Tick(leaderGlance), time.Now(); ; {
		select {
		case b := <-replies:
			return parseCallReply(b)
		case <-ctx.Done():
			return nil, ErrUnavailable
		case <-tick:
			if now := r.leader().ID; now != leader.ID && now != "" {
				return nil, errNotLeader
			}
			if time.Since(pinged) > progressTimeout { // a connection without any reply is dropped
				n.groupCaller.Go(memberAddressee(leader), verbTerms, nil, func([]byte, error) {})
				pinged = time.Now()
			}
		}
	}
}

func parseCallReply(b []byte) ([]byte, error) {
	last := len(b) - 1
	if last < 0 {
		return nil, errNotLeader
	}
	if b[last] == callError {
		return nil, errors.New(string(b[:last]))
	}
	return b[:last], nil
}

func (n *Node) serveGroupCall(from string, request []byte, respond peer.Respond) {
	d := decoder{b: request}
	group, limit, name := uint32(d.uvarint()), time.Duration(d.uvarint()), d.text()
	if d.failed {
		respond(nil, errEntry)
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	switch reply, err := n.runGroupCall(ctx, group, name, from, d.b); {
	case errors.Is(err, errNotLeader):
		respond(nil, err)
	case err != nil:
		respond(append([]byte(err.Error()), callError), nil)
	default:
		respond(bytes.Join([][]byte{reply, {callReply}}, nil), nil)
	}
}

// The group calls of this package.
const (
	callQuorum = "raftfsm.quorum" // Route.confirmQuorum
	callLeftAt = "raftfsm.left"   // Route.leftAt
)

func (n *Node) groupCall(name string) GroupCall {
	switch name {
	case callQuorum:
		return func(ctx context.Context, g *Group, _ string, _ []byte) ([]byte, error) {
			_, err := g.ReadIndex(ctx)
			return nil, err
		}
	case callLeftAt:
		return serveLeftAt
	}
	return n.cfg.GroupCalls[name]
}

func (n *Node) runGroupCall(ctx context.Context, group uint32, name, from string, body []byte) ([]byte, error) {
	g := n.replica(group)
	if g == nil {
		return nil, errNotLeader
	}
	g.mu.Lock()
	p := g.proposer
	g.mu.Unlock()
	if p == nil {
		return nil, errNotLeader
	}
	handler := n.groupCall(name)
	if handler == nil {
		return nil, fmt.Errorf("unknown group call %q", name)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(p.ctx, cancel)()
	reply, err := handler(ctx, g, from, body)
	if err != nil && (ctx.Err() != nil || !g.Leads() || errors.Is(err, ErrUnavailable)) {
		return nil, errNotLeader
	}
	return reply, err
}
