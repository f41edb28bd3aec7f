package raftfsm

import (
	"fmt"
	"net"

	"coordd/raftfsm/peer"
)

// accept takes a connection on the peer port.
func (n *Node) accept(conn net.Conn, p peer.Preamble) error {
	if n.cfg.CheckPeerAccess != nil {
		if err := n.cfg.CheckPeerAccess(); err != nil {
			return err
		}
	}
	n.bootstrap.NoteCluster(p.From.Cluster, "")
	switch l := n.routes.Local(p.Group); {
	case p.Kind != peer.Calls && !n.server.IsMember(p.From):
		return fmt.Errorf("this node belongs to cluster %q, not %q", n.Cluster(), p.From.Cluster)
	case p.To != n.self.ID && (p.Kind != peer.Calls || p.To != ""):
		return fmt.Errorf("this is node %q, not %q", n.self.ID, p.To)
	case p.Kind == peer.Calls:
		n.running.Go(func() { n.serveCalls(conn, p.From) })
	case l == nil:
		return fmt.Errorf("this node has no group %d yet", p.Group)
	case p.Kind == peer.Raft:
		return l.Transport.Accept(conn)
	case p.Kind == peer.Forward || p.Kind == peer.Renewals:
		n.running.Go(func() { l.Writes.Serve(conn, p.From.Node, p.Kind) })
	default:
		return fmt.Errorf("unknown kind of connection %q", byte(p.Kind))
	}
	return nil
}

// serveCalls answers a call connection. When a member's last one ends because it has crashed,
// its groups elect new leaders at once. Lease reads rule that out: a firewall can make a live
// leader look the same, and its lease relies on the followers' timeouts.
func (n *Node) serveCalls(conn net.Conn, from peer.Identity) {
	serve, inbound := func() { peer.ServeCalls(conn, from, n.server.Serve) }, &n.monitor.Inbound
	if !n.server.IsMember(from) {
		serve()
		return
	}
	if last := inbound.Track(from.Node, serve); !last || n.cfg.Reads == ReadLease {
		return
	}
	m, known := n.routes.Nodes()[from.Node]
	// A call connection would make the peer probe this node in turn.
	if known && inbound.Probe(m.ID, func() (net.Conn, error) { return n.dialer.Dial(peer.Raft, MetaGroup, m, n.cfg.HeartbeatTimeout) }) {
		for _, l := range n.routes.Locals() {
			l.Changed.Notify()
		}
	}
}
