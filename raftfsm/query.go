package raftfsm

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"coordd/raftfsm/peer"
)

// QueryHandler answers a query that the node with ID from sent with QueryPeers. It may be
// called concurrently, and before Open returns.
type QueryHandler func(from string, request []byte) (reply []byte, err error)

// ErrUnknownQuery means that a node has no handler for a query, as with an older binary.
var ErrUnknownQuery = errors.New("unknown query: " + unknownVerbText)

// QueryResult is one node's reply to a query, or why there is none.
type QueryResult struct {
	Node  Member
	Reply []byte
	Err   error
}

// QueryPeers sends a query to the handler of that name (Config.Queries) on all other nodes,
// except those for which skip, if not nil, is true. It needs no quorum. It returns one
// result per node asked, ordered by ID, once all have answered or ctx ends.
func (n *Node) QueryPeers(ctx context.Context, name string, request []byte, skip func(id string) bool) []QueryResult {
	body := append([]byte(name+"\n"), request...)
	pending := n.knownNodes()
	answers := make(chan QueryResult, len(pending))
	for id, m := range pending {
		if id == n.id || skip != nil && skip(id) {
			delete(pending, id)
			continue
		}
		n.caller.Go(memberAddressee(m), verbQuery, body, func(reply []byte, err error) {
			if err != nil && strings.HasSuffix(err.Error(), unknownVerbText) {
				err = ErrUnknownQuery
			}
			answers <- QueryResult{m, reply, err}
		})
	}
	var results []QueryResult
	for len(pending) > 0 && ctx.Err() == nil {
		select {
		case r := <-answers:
			results = append(results, r)
			delete(pending, r.Node.ID)
		case <-ctx.Done():
		}
	}
	for _, m := range pending {
		results = append(results, QueryResult{Node: m, Err: ctx.Err()})
	}
	slices.SortFunc(results, func(a, b QueryResult) int { return cmp.Compare(a.Node.ID, b.Node.ID) })
	return results
}

func (n *Node) serveQuery(from string, body []byte, respond peer.Respond) {
	name, request, _ := strings.Cut(string(body), "\n")
	handler := n.cfg.Queries[name]
	if handler == nil {
		respond(nil, ErrUnknownQuery)
		return
	}
	n.goFunc(func() { respond(handler(from, []byte(request))) })
}
