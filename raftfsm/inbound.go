package raftfsm

import (
	"errors"
	"io"
	"net"
	"sync"
	"syscall"
	"time"

	"coordd/raftfsm/peer"
)

// inboundPeers tracks the call connections that other nodes hold to this one. They show two
// things that Raft's heartbeats do not: that a node's process has ended, and that this node
// cannot be reached. The zero value is ready to use.
type inboundPeers struct {
	mu   sync.Mutex // guards byID
	byID map[string]inboundPeer
}

type inboundPeer struct {
	conns   int
	crashed bool      // it has no connections, and its port refuses them
	polled  time.Time // its last periodic request or new connection
}

func (p *inboundPeers) get(id string) inboundPeer {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.byID[id]
}

func (p *inboundPeers) update(id string, change func(*inboundPeer)) inboundPeer {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.byID == nil {
		p.byID = map[string]inboundPeer{}
	}
	state := p.byID[id]
	change(&state)
	p.byID[id] = state
	return state
}

func (p *inboundPeers) crashed(id string) bool { return p.get(id).crashed }

// serve answers the calls on a connection, and reports whether it was the peer's last.
func (p *inboundPeers) serve(conn net.Conn, from peer.Identity, handle func(peer.Identity, peer.Verb, []byte, peer.Respond)) (last bool) {
	p.update(from.Node, func(s *inboundPeer) { *s = inboundPeer{conns: s.conns + 1, polled: time.Now()} })
	peer.ServeCalls(conn, from, func(from peer.Identity, v peer.Verb, body []byte, respond peer.Respond) {
		if v == verbSurvey || v == verbAgree {
			p.update(from.Node, func(s *inboundPeer) { s.polled = time.Now() })
		}
		handle(from, v, body, respond)
	})
	return p.update(from.Node, func(s *inboundPeer) { s.conns-- }).conns == 0
}

// A dying process may close its listener after its connections, and reset a probe.
const (
	crashProbes     = 10
	crashProbePause = 2 * time.Millisecond
)

// probe reports whether a peer without connections has crashed. A node that is overloaded, or
// whose accept queue is full, keeps its connections and so is never probed.
func (p *inboundPeers) probe(id string, dial func() (net.Conn, error)) bool {
	for range crashProbes {
		conn, err := dial()
		switch {
		case err == nil:
			conn.Close()
			return false
		case errors.Is(err, syscall.ECONNREFUSED):
			return p.update(id, func(s *inboundPeer) { s.crashed = s.conns == 0 }).crashed
		case !errors.Is(err, syscall.ECONNRESET) && !errors.Is(err, syscall.EPIPE) && !errors.Is(err, io.EOF):
			return false
		}
		time.Sleep(crashProbePause)
	}
	return false
}

// unpolledAfter is how long a peer may go without polling this node, which it does each second.
const unpolledAfter = 5 * surveyInterval

// reachedByMajority reports whether a majority of voters, which include self, can call this node.
func (p *inboundPeers) reachedByMajority(voters []Member, self string) bool {
	reaching := 0
	for _, m := range voters {
		if m.ID == self || time.Since(p.get(m.ID).polled) < unpolledAfter {
			reaching++
		}
	}
	return reaching > len(voters)/2
}

// serveCalls answers a call connection. When a member's last one ends because it has crashed,
// its groups elect new leaders at once. Lease reads rule that out: a firewall can make a live
// leader look the same, and its lease relies on the followers' timeouts.
func (n *Node) serveCalls(conn net.Conn, from peer.Identity) {
	if from.Cluster == "" || from.Cluster != n.Cluster() {
		peer.ServeCalls(conn, from, n.serveCall)
		return
	}
	if last := n.inbound.serve(conn, from, n.serveCall); !last || n.cfg.Reads == ReadLease {
		return
	}
	m, known := n.knownNodes()[from.Node]
	crashed := known && n.inbound.probe(m.ID, func() (net.Conn, error) {
		// A call connection would make the peer probe this node in turn.
		return n.link.Dial(m.PeerAddr, peer.Preamble{Kind: peer.Raft, From: n.identity(), To: m.ID}, n.cfg.HeartbeatTimeout)
	})
	if crashed {
		for _, g := range n.allGroups() {
			g.lookAgain()
		}
	}
}
