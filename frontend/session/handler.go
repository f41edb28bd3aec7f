package session

import (
	"net"
	"sync"
	"sync/atomic"
	"time"

	"coordd/commands/core"
	"coordd/frontend/session/internal/arrival"
	"coordd/frontend/session/internal/caching"
	"coordd/frontend/session/internal/failure"
	"coordd/frontend/session/internal/fanout"
	"coordd/frontend/session/internal/ordering"
	"coordd/frontend/session/internal/replymem"
	"coordd/frontend/session/internal/routing"
	"coordd/frontend/session/internal/stats"
	"coordd/frontend/session/internal/txn"
	"coordd/internal/features"
	"coordd/resp"
)

// Handler makes a Session for each connection; it implements resp.Handler.
type Handler struct {
	node      Node
	pipelines sync.Pool // of *pipeline: an idle connection holds none
	joint     sync.Pool // of *jointRequest

	routes    routing.Node
	backend   *backend
	order     ordering.Node
	scans     fanout.ScanScopes
	watchers  txn.Watchers
	crossSlot *stats.CrossSlot
	replies   *replymem.Pool

	featureVersion   atomic.Int64 // one that the cluster is known to have reached
	commands, errors atomic.Uint64
	acrossGroups     atomic.Uint64
}

// NewHandler returns the Handler of a node, or an error if one of its fields is missing.
func NewHandler(node Node) (*Handler, error) {
	if err := node.validate(); err != nil {
		return nil, err
	}
	return newHandler(node), nil
}

func newHandler(node Node) *Handler {
	h := &Handler{
		node: node, crossSlot: stats.NewCrossSlot(node.Table), replies: replymem.New(node.Memory.Budget),
		routes: routing.Node{Cluster: node.Cluster, HasLeader: node.Replication.HasLeader, Timeout: node.RequestTimeout},
		order:  ordering.Node{Order: arrival.New(ordering.MaxWait), Subscriptions: node.PubSub, FlushBlocked: node.Waiters.Flush},
	}
	h.featureVersion.Store(features.Oldest)
	h.backend = newBackend(&h.node, &h.routes)
	h.pipelines.New = func() any { return new(pipeline) }
	h.joint.New = func() any { return &jointRequest{h: h} }
	return h
}

// Listen wraps a TCP listener so that subscription changes and publishes on its connections
// are ordered by when they arrived rather than by when they were read. secure says that TLS
// will be layered on top. Any other listener is returned as it is.
func (h *Handler) Listen(ln net.Listener, secure bool) (net.Listener, error) {
	return h.order.Listen(ln, secure)
}

// inProcessAddr is the local address of a connection from the program that embeds the node. Such a
// client cannot reach other nodes, so it sees all groups and is never redirected.
const inProcessAddr = "127.0.0.1:0"

// disconnectTimeout is how long a client that another has disconnected may take to get its last replies.
const disconnectTimeout = time.Second

// Open implements resp.Handler.
func (h *Handler) Open(c *resp.Conn) resp.Session {
	if h.protects(c.RemoteAddr()) {
		c.TurnAway(errProtected)
		return turnedAway{}
	}
	client := core.ClientConfig{
		ID: c.ID(), Addr: c.RemoteAddr(), LocalAddr: c.LocalAddr(), TLS: c.Encrypted(), Created: c.CreatedAt(),
		Buffers: func() (query, output int) { return c.QueryBuffer(), c.OutputBuffer() },
		Push:    c.Push, AwaitPushed: c.AwaitPushed, Kill: c.Kill, FD: c.FD, Stream: streamWriter{c},
		Origin: h.node.Users.Origin(), Authenticated: h.node.Users.Open(),
		Disconnect: func() <-chan struct{} { return c.End(disconnectTimeout) },
	}
	client.SentinelPort = h.node.Ports.IsSentinelPort(c.LocalAddr())
	inProcess := c.LocalAddr() == inProcessAddr
	if !inProcess && !client.SentinelPort {
		client.Scope = h.node.Topology.ScopeFor(c.LocalAddr(), c.Encrypted())
	}
	s := h.open(c, core.NewClient(client))
	s.inProcess = inProcess
	s.turn.Conn, s.handoff.conn = h.order.Conn(c.NetConn()), c
	return s
}

// open connects the components of a session.
func (h *Handler) open(w wire, client *core.Client) *Session {
	node := &h.node
	node.Clients.add(client)
	node.Users.Enter(client) // it is registered by now, so no change of users misses it
	s := &Session{h: h}
	s.connection = connection{
		node: node, wire: w, client: client, state: client.State(), replies: h.replies.Open(client.Kill),
		outage: outage{input: w, timeout: node.RequestTimeout},
	}
	s.router = routing.Router{Node: &h.routes, Layout: h.routes.Current(), Scope: client.Scope(), State: &s.state}
	s.tx = txn.State{Budget: w, Watchers: &h.watchers, Client: client, ClientState: &s.state}
	s.reads = caching.Reads{Tracker: node.Tracker, Client: client, State: &s.state}
	s.turn = ordering.Turn{Conn: h.order.Conn(nil), Node: &h.order}
	s.auth = authorizer{connection: &s.connection}
	s.admission = admission{&s.connection, &s.auth, &s.tx, &s.router, &h.featureVersion, false}
	s.exec = executor{connection: &s.connection, backend: h.backend, router: &s.router, reads: &s.reads, turn: &s.turn}
	s.exec.fanout = fanout.Planner{Router: &s.router, Table: node.Table, Failures: node.failures(), Scans: &h.scans, ScanEpoch: s.router.Epoch}
	w.SetAuthenticated(s.state.Authenticated)
	return s
}

// Stats counts what the sessions of a node have done since it started.
type Stats struct {
	Commands uint64 // commands answered
	Errors   uint64 // of them with an error, and errors inside transactions

	WatchedKeys int // distinct keys of WATCH, now

	// AcrossGroups counts the data commands of the pipelines that needed several groups. A single command
	// is a pipeline too, and a transaction counts with its MULTI and EXEC.
	AcrossGroups uint64
}

// Stats returns the counters. It is safe for concurrent use.
func (h *Handler) Stats() Stats {
	return Stats{Commands: h.commands.Load(), Errors: h.errors.Load(), WatchedKeys: h.watchers.Keys(), AcrossGroups: h.acrossGroups.Load()}
}

// CrossSlotCount counts the calls of a command that may fail after resharding.
type CrossSlotCount = stats.CrossSlotCount

// Values of CrossSlotCount.Command that are not commands. Only as many of
// the scripts with undeclared keys can fail as came from connections that keep CROSSSLOT.
const (
	UndeclaredKeys = stats.UndeclaredKeys
	StrictScripts  = stats.StrictScripts
)

// CrossSlot returns the counts since the Handler was made, sorted by command. It is
// safe for concurrent use.
func (h *Handler) CrossSlot() []CrossSlotCount { return h.crossSlot.Counts() }

// CountUndeclared adds to CrossSlot a script that used keys which a session cannot see.
func (h *Handler) CountUndeclared(example [2]string) { h.crossSlot.Undeclared(example) }

// NoLeader returns the error text for a request that no leader accepted within the timeout.
func NoLeader(waited time.Duration, q Quorum) string {
	return failure.Classifier{Timeout: waited, Quorum: q}.NoLeader()
}
