package rpc

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/peer"
)

// QueryHandler answers a query from the node with ID from. It may be called concurrently, and
// while this node is starting.
type QueryHandler func(from string, request []byte) (reply []byte, err error)

// QueryResult is one node's reply to a query, or why there is none.
type QueryResult struct {
	Node  cluster.Member
	Reply []byte
	Err   error
}

// HandleQueries serves the application's queries by name.
func (s *Server) HandleQueries(handlers map[string]QueryHandler) {
	s.Handle(Query, func(r Request) ([]byte, error) {
		name, request, _ := bytes.Cut(r.Body, []byte("\n"))
		if handler := handlers[string(name)]; handler != nil {
			return handler(r.From.Node, request)
		}
		return nil, fmt.Errorf("unknown query %q", name)
	})
}

// Query returns one result per node, ordered by ID, once all have answered or ctx ends.
func (c Client) Query(ctx context.Context, nodes []cluster.Member, name string, request []byte) (results []QueryResult) {
	body := append([]byte(name+"\n"), request...)
	answers := FanOut(nodes, func(m cluster.Member) QueryResult {
		reply, err := c.CallWhile(ctx, m, Query, body, nil, nil)
		return QueryResult{m, reply, err}
	})
	for range nodes {
		results = append(results, <-answers)
	}
	slices.SortFunc(results, func(a, b QueryResult) int { return cmp.Compare(a.Node.ID, b.Node.ID) })
	return results
}

// maxBroadcasts limits the unanswered messages per peer, and the received ones not yet read.
const maxBroadcasts = 16

// Broadcaster exchanges the application's best-effort messages.
type Broadcaster struct {
	Inbox  chan []byte
	client Client

	mu       sync.Mutex     // guards inFlight
	inFlight map[string]int // by node ID
}

// NewBroadcaster returns a Broadcaster that receives through s and sends through c.
func NewBroadcaster(s *Server, c Client) *Broadcaster {
	b := &Broadcaster{Inbox: make(chan []byte, maxBroadcasts), client: c, inFlight: map[string]int{}}
	s.HandleInline(Broadcast, func(r Request, respond peer.Respond) {
		select {
		case b.Inbox <- bytes.Clone(r.Body):
		default:
		}
		respond(nil, nil)
	})
	return b
}

// Send does not wait. A slow or unreachable node misses the message.
func (b *Broadcaster) Send(nodes []cluster.Member, message []byte) {
	for _, m := range nodes {
		if b.adjust(m.ID, 1) {
			b.client.Go(m, Broadcast, message, func([]byte, error) { b.adjust(m.ID, -1) })
		}
	}
}

// adjust changes a peer's count of unanswered messages, unless that would exceed the limit.
func (b *Broadcaster) adjust(node string, by int) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.inFlight[node]+by > maxBroadcasts {
		return false
	}
	if b.inFlight[node] += by; b.inFlight[node] == 0 {
		delete(b.inFlight, node)
	}
	return true
}
