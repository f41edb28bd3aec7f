// Package simnet is an in-memory network for tests under testing/synctest. It behaves like TCP:
// a port without a listener refuses connections, and data on a cut link waits for the link.
// Wherever a host is expected, one of its HOST:PORT addresses will do.
package simnet

import (
	"cmp"
	"strings"
	"sync"
	"time"
)

// Link is a host's connection to the network.
type Link struct {
	Delay  time.Duration // one way; a packet takes the sum for its two hosts
	Rate   int           // inbound bytes per second on each connection; 0 is unlimited
	MTU    int           // larger packets from or to the host wait until it is raised; 0 is unlimited
	Paused bool          // all packets from or to the host wait, but its ports accept connections
}

// Network connects hosts. It is safe for concurrent use.
type Network struct {
	// Tick, if set before the first use, delays each packet to a multiple of it. Packets that
	// arrive together are batched, and each further instant costs the simulation CPU time.
	Tick time.Duration

	mu        sync.Mutex // guards all below, and every host, route and stream
	hosts     map[string]*host
	routes    map[[2]*host]*route
	listeners map[string]*listener
	conns     map[*Conn]bool // the open ends that dialed
}

type host struct {
	Link
	name    string
	crashes int
	off     bool // it answers nothing, not even with a reset
	ports   int  // outgoing connections so far
}

// route is the way from one host to another.
type route struct {
	from, to     *host
	delay        time.Duration // beyond that of the links
	cut, refused bool
}

// New returns a network without faults.
func New() *Network {
	return &Network{hosts: map[string]*host{}, routes: map[[2]*host]*route{}, listeners: map[string]*listener{}, conns: map[*Conn]bool{}}
}

// host requires n.mu.
func (n *Network) host(addr string) *host {
	name, _, _ := strings.Cut(addr, ":")
	if n.hosts[name] == nil {
		n.hosts[name] = &host{name: name}
	}
	return n.hosts[name]
}

// route requires n.mu.
func (n *Network) route(from, to string) *route {
	key := [2]*host{n.host(from), n.host(to)}
	if n.routes[key] == nil {
		n.routes[key] = &route{from: key[0], to: key[1]}
	}
	return n.routes[key]
}

func (r *route) latency() time.Duration { return r.from.Delay + r.to.Delay + r.delay }

func (r *route) passes(size int) bool {
	return !r.cut && !r.from.Paused && !r.to.Paused && size <= min(cmp.Or(r.from.MTU, size), cmp.Or(r.to.MTU, size))
}

// change runs f under n.mu, and lets all readers look again.
func (n *Network) change(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f()
	for c := range n.conns {
		c.in.wake()
		c.out.wake()
	}
}

// SetLink changes a host's link.
func (n *Network) SetLink(host string, l Link) { n.ChangeLink(host, func(old *Link) { *old = l }) }

// ChangeLink changes a part of a host's link.
func (n *Network) ChangeLink(host string, f func(*Link)) { n.change(func() { f(&n.host(host).Link) }) }

// SetCut stops or resumes all traffic between two hosts.
func (n *Network) SetCut(a, b string, cut bool) {
	n.SetCutOneWay(a, b, cut)
	n.SetCutOneWay(b, a, cut)
}

// SetCutOneWay stops or resumes the data from one host to another, and new connections between them.
func (n *Network) SetCutOneWay(from, to string, cut bool) {
	n.change(func() { n.route(from, to).cut = cut })
}

// SetDelay makes the way between two hosts slower than their links, in both directions.
func (n *Network) SetDelay(a, b string, d time.Duration) {
	n.change(func() { n.route(a, b).delay, n.route(b, a).delay = d, d })
}

// SetRefused makes a firewall refuse, or admit again, new connections in one direction.
func (n *Network) SetRefused(from, to string, refused bool) {
	n.change(func() { n.route(from, to).refused = refused })
}

// Connected reports whether two hosts can connect to each other.
func (n *Network) Connected(a, b string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	there, back := n.route(a, b), n.route(b, a)
	return !there.refused && !back.refused && (there == back || there.passes(packetSize) && back.passes(packetSize))
}

// Conns returns the open connections that one host has dialed to another.
func (n *Network) Conns(from, to string) (conns []*Conn) {
	n.mu.Lock()
	defer n.mu.Unlock()
	r := n.route(from, to)
	for c := range n.conns {
		if c.out.route == r && !c.in.closed {
			conns = append(conns, c)
		}
	}
	return conns
}

// Crash ends a host's process: its ports and connections close, and its Dialers fail from now on.
// After a power loss its peers learn nothing until the host listens again and they send to it.
func (n *Network) Crash(addr string, powerLoss bool) {
	n.change(func() {
		h := n.host(addr)
		h.crashes, h.off, h.Paused = h.crashes+1, powerLoss, false
		for _, l := range n.listeners {
			if l.host == h {
				l.unbind()
			}
		}
		for dialed := range n.conns {
			for _, c := range []*Conn{dialed, dialed.peer} {
				if c.out.route.from == h {
					c.out.orphaned = c.out.orphaned || powerLoss
					c.close()
				}
			}
		}
	})
}
