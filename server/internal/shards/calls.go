package shards

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"coordd/internal/varint"
	"coordd/raftfsm"
)

// Names of the calls to a group's leader. They are on the wire and never change.
const (
	viewCall      = "shards.view"
	tryViewCall   = "shards.try-view"
	readIndexCall = "shards.read-index"
	pollCall      = "shards.poll"
	chunkCall     = "shards.chunk"

	earlyRepliesCall = "shards.early-replies"
	replicasCall     = "shards.replicas"
)

// A large reply travels in chunks, because it shares its connection with other calls. Each
// chunk begins with the token that fetches the next, or 0.
const (
	chunkBytes  = 4 << 20
	chunkExpiry = 10 * time.Second
)

// request is a call as the leader sees it.
type request struct {
	*replica
	log  *raftfsm.Group
	from string
	body []byte
}

// Calls returns the handlers for raftfsm.Config.GroupCalls.
func (c *Cluster) Calls() map[string]raftfsm.GroupCall {
	return map[string]raftfsm.GroupCall{
		viewCall:      c.handler(c.serveView),
		tryViewCall:   c.handler(c.serveTryView),
		readIndexCall: c.handler(serveReadIndex),
		pollCall:      c.handler(servePoll),
		chunkCall: func(_ context.Context, _ *raftfsm.Group, _ string, body []byte) ([]byte, error) {
			if rest := c.parked.take((&varint.Reader{Rest: body}).Uint()); rest != nil {
				return c.parked.firstChunk(rest), nil
			}
			return nil, nil
		},
		earlyRepliesCall: c.serveEarlyReplies,
		replicasCall:     c.serveReplicas,
	}
}

func (c *Cluster) handler(serve func(context.Context, request) ([]byte, error)) raftfsm.GroupCall {
	return func(ctx context.Context, log *raftfsm.Group, from string, body []byte) ([]byte, error) {
		r, err := c.replicaOf(log)
		if err != nil {
			return nil, err
		}
		c.SetPlaced(0) // the caller may have learned of the first placement before this node
		reply, err := serve(ctx, request{r, log, from, body})
		if err != nil {
			return nil, err
		}
		return c.parked.firstChunk(reply), nil
	}
}

// replicaOf returns the replica that a call is for.
func (c *Cluster) replicaOf(log *raftfsm.Group) (*replica, error) {
	if log.ID == Registry {
		return nil, varint.ErrMalformed
	}
	r, current := c.groups[Index(int(log.ID))].local()
	if current != log {
		return nil, raftfsm.ErrUnavailable
	}
	return r, nil
}

// call returns the leader's whole reply. It starts over if a chunk is lost, as in a failover.
func (g *group) call(ctx context.Context, name string, body []byte) (reply []byte, err error) {
	for token := uint64(0); ; {
		var in varint.Reader
		if token == 0 {
			reply = nil
			in.Rest, err = g.route().Call(ctx, name, body)
		} else {
			in.Rest, err = g.route().Call(ctx, chunkCall, varint.AppendUints(nil, token))
		}
		if err != nil {
			return nil, err
		}
		if token = in.Uint(); reply == nil {
			reply = in.Rest
		} else {
			reply = append(reply, in.Rest...)
		}
		if token == 0 && in.Err == nil {
			return reply, nil
		}
	}
}

// parkedReplies holds the rest of large replies for chunkExpiry.
type parkedReplies struct {
	byToken sync.Map
}

func (p *parkedReplies) firstChunk(reply []byte) []byte {
	var token uint64
	if len(reply) > chunkBytes {
		token = rand.Uint64() | 1
		p.byToken.Store(token, reply[chunkBytes:])
		time.AfterFunc(chunkExpiry, func() { p.take(token) })
		reply = reply[:chunkBytes]
	}
	return append(varint.AppendUints(nil, token), reply...)
}

func (p *parkedReplies) take(token uint64) []byte {
	value, _ := p.byToken.LoadAndDelete(token)
	rest, _ := value.([]byte)
	return rest
}
