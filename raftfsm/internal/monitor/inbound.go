package monitor

import (
	"errors"
	"io"
	"net"
	"sync"
	"syscall"
	"time"

	"coordd/raftfsm/internal/cluster"
)

// Inbound tracks the call connections that other nodes hold to this one. They show two things
// that Raft's heartbeats do not: that a node's process has ended, and that this node cannot be
// reached. The zero value is ready to use.
type Inbound struct {
	mu    sync.Mutex // guards peers
	peers map[string]inboundPeer
}

type inboundPeer struct {
	conns   int
	crashed bool      // it has no connections, and its port refuses them
	polled  time.Time // its last status request or new connection
}

func (in *Inbound) get(id string) inboundPeer {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.peers[id]
}

func (in *Inbound) update(id string, change func(*inboundPeer)) inboundPeer {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.peers == nil {
		in.peers = map[string]inboundPeer{}
	}
	p := in.peers[id]
	change(&p)
	in.peers[id] = p
	return p
}

func (in *Inbound) polledBy(id string) { in.update(id, func(p *inboundPeer) { p.polled = time.Now() }) }

// Crashed reports whether Probe has found a node's process gone, and it has not connected since.
func (in *Inbound) Crashed(id string) bool { return in.get(id).crashed }

// Track counts a node's connection while serve runs, and reports whether it was the last.
func (in *Inbound) Track(id string, serve func()) (last bool) {
	in.update(id, func(p *inboundPeer) { *p = inboundPeer{conns: p.conns + 1, polled: time.Now()} })
	serve()
	return in.update(id, func(p *inboundPeer) { p.conns-- }).conns == 0
}

// A dying process may close its listener after its connections, and reset a probe.
const (
	crashProbes     = 10
	crashProbePause = 2 * time.Millisecond
)

// Probe reports whether a node without connections has crashed. One that is overloaded, or whose
// accept queue is full, keeps its connections and so is never probed.
func (in *Inbound) Probe(id string, dial func() (net.Conn, error)) bool {
	for range crashProbes {
		conn, err := dial()
		switch {
		case err == nil:
			conn.Close()
			return false
		case errors.Is(err, syscall.ECONNREFUSED):
			return in.update(id, func(p *inboundPeer) { p.crashed = p.conns == 0 }).crashed
		case !errors.Is(err, syscall.ECONNRESET) && !errors.Is(err, syscall.EPIPE) && !errors.Is(err, io.EOF):
			return false
		}
		time.Sleep(crashProbePause)
	}
	return false
}

// unpolledAfter is how long a node that can reach this one may go without asking for its status.
const unpolledAfter = 2 * SurveyInterval

// ReachedByMajority reports whether a majority of voters, which include self, can call this node.
func (in *Inbound) ReachedByMajority(voters []cluster.Member, self string) bool {
	return majority(voters, func(id string) bool { return id == self || time.Since(in.get(id).polled) < unpolledAfter })
}
