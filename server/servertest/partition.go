package servertest

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"

	"coordd/raftfsm/peer"
	"coordd/server/internal/shards"
)

// Partition cuts nodes off from the rest of the cluster until Heal, also across restarts. They
// still reach each other, and clients reach every node. Each call splits off another side.
// It does not wait for an election; Leader does.
func (c *Cluster) Partition(nodes ...*Node) {
	c.t.Helper()
	if len(nodes) == 0 || slices.ContainsFunc(nodes, func(n *Node) bool { return !slices.Contains(c.Nodes, n) }) {
		c.t.Fatal("servertest: Partition needs one or more nodes of this cluster")
	}
	c.network.split(nodes)
}

// Heal ends all partitions. [server.Server.WaitReady] waits for a node to catch up.
func (c *Cluster) Heal() { c.network.heal() }

// reachesMajority reports whether most voters of the first data group are on the node's side.
func (n *Node) reachesMajority() bool {
	margin := 0
	for _, s := range n.clock.Load().Raft.Servers(shards.First) {
		switch {
		case !s.Voter:
		case n.network.connects(link{n.peerPort(), portOf(s.PeerAddr)}):
			margin++
		default:
			margin--
		}
	}
	return margin > 0
}

func (n *Node) peerPort() string { return portOf(n.Server().PeerAddr()) }

func portOf(addr string) string {
	_, port, _ := net.SplitHostPort(addr) // the server has validated it
	return port
}

// network carries the connections between nodes, which it knows by their peer ports.
type network struct {
	mu       sync.Mutex     // guards all below
	sides    map[string]int // 0 for the nodes that were not split off
	lastSide int
	conns    map[*peerConn]link
}

type link struct{ from, to string }

func newNetwork() *network {
	return &network{sides: map[string]int{}, conns: map[*peerConn]link{}}
}

func (w *network) split(nodes []*Node) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lastSide++
	for _, n := range nodes {
		w.sides[n.peerPort()] = w.lastSide
	}
	for conn, l := range w.conns {
		if !w.connectsLocked(l) {
			conn.Conn.Close()
		}
	}
}

func (w *network) heal() {
	w.mu.Lock()
	defer w.mu.Unlock()
	clear(w.sides)
}

func (w *network) connects(l link) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.connectsLocked(l)
}

func (w *network) connectsLocked(l link) bool { return w.sides[l.from] == w.sides[l.to] }

// errPartitioned differs from a refused connection, which peers would take for a crash.
var errPartitioned = errors.New("servertest: the network is partitioned")

// dialer returns the dial function of the node that listens on from.
func (w *network) dialer(from net.Listener) peer.DialFunc {
	return func(ctx context.Context, protocol, addr string) (net.Conn, error) {
		l := link{portOf(from.Addr().String()), portOf(addr)}
		if !w.connects(l) {
			return nil, errPartitioned
		}
		raw, err := new(net.Dialer).DialContext(ctx, protocol, addr)
		if err != nil {
			return nil, err
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		if !w.connectsLocked(l) { // split during the dial
			raw.Close()
			return nil, errPartitioned
		}
		conn := &peerConn{raw, w}
		w.conns[conn] = l
		return conn, nil
	}
}

type peerConn struct {
	net.Conn
	network *network
}

func (c *peerConn) Close() error {
	c.network.mu.Lock()
	defer c.network.mu.Unlock()
	delete(c.network.conns, c)
	return c.Conn.Close()
}
