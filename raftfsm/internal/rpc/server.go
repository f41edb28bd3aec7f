// Package rpc is the one mechanism for requests between nodes: a table of verbs, a server that
// checks cluster membership and dispatches, and a client. Package peer provides the connections,
// which can use mutual TLS.
//
// Errors travel as text. Those declared with NewError keep their identity for errors.Is.
package rpc

import (
	"encoding/binary"
	"fmt"
	"math"

	"coordd/raftfsm/peer"
)

// The requests between nodes. The values are on the wire and never change. 3, 4, 12 and 20 must not be reused.
const (
	Terms     peer.Verb = 1 // package readindex
	ReadIndex peer.Verb = 2
	Hello     peer.Verb = 5 // package bootstrap
	Promise   peer.Verb = 6
	Form      peer.Verb = 7
	Invite    peer.Verb = 24
	Transfer  peer.Verb = 9 // package leadership
	Connect   peer.Verb = 23
	Join      peer.Verb = 8 // package membership
	Remove    peer.Verb = 10
	HasLeft   peer.Verb = 11
	Drain     peer.Verb = 16
	SyncDrain peer.Verb = 17
	Reaches   peer.Verb = 18
	Withdraw  peer.Verb = 25
	Query     peer.Verb = 13 // for the application
	Broadcast peer.Verb = 15
	GroupCall peer.Verb = 19 // package route
	Append    peer.Verb = 21 // package replica
	Status    peer.Verb = 22 // package monitor
)

// Request is a call from another node.
type Request struct {
	From   peer.Identity
	Member bool // the caller belongs to this node's cluster
	Body   []byte
}

// Server dispatches requests. All handlers must be registered before it serves.
type Server struct {
	clusterID func() string
	spawn     func(func())
	handlers  map[peer.Verb]func(Request, peer.Respond)
}

// NewServer returns a server for a node whose cluster ID is "" until it has one. spawn starts a goroutine.
func NewServer(clusterID func() string, spawn func(func())) *Server {
	return &Server{clusterID, spawn, map[peer.Verb]func(Request, peer.Respond){}}
}

// Handle registers a handler that runs on a goroutine of its own.
func (s *Server) Handle(v peer.Verb, handler func(Request) ([]byte, error)) {
	s.handlers[v] = func(r Request, respond peer.Respond) { s.spawn(func() { respond(handler(r)) }) }
}

// HandleInline registers a handler that runs on the connection's goroutine. It must not block,
// but may respond later.
func (s *Server) HandleInline(v peer.Verb, handler func(Request, peer.Respond)) {
	s.handlers[v] = handler
}

// IsMember reports whether a node belongs to this node's cluster.
func (s *Server) IsMember(from peer.Identity) bool {
	return from.Cluster != "" && from.Cluster == s.clusterID()
}

// Serve answers a request. Nodes outside the cluster may only bootstrap, join and ask for the status.
func (s *Server) Serve(from peer.Identity, v peer.Verb, body []byte, respond peer.Respond) {
	public := v == Hello || v == Promise || v == Form || v == Invite || v == Status || v == Join && from.Cluster == ""
	switch member, handler := s.IsMember(from), s.handlers[v]; {
	case !member && !public:
		respond(nil, fmt.Errorf("this node belongs to cluster %q, not %q", s.clusterID(), from.Cluster))
	case handler == nil:
		respond(nil, fmt.Errorf("unknown request %d", v))
	default:
		handler(Request{from, member, body}, respond)
	}
}

// GroupBody returns the body of a request about a group.
func GroupBody(group uint32) []byte { return binary.BigEndian.AppendUint32(nil, group) }

// GroupOf returns the group that a body starts with. If it is too short, that is one which does not exist.
func GroupOf(body []byte) uint32 {
	if len(body) < 4 {
		return math.MaxUint32
	}
	return binary.BigEndian.Uint32(body)
}
