// Package simnet is an in-memory network for tests under testing/synctest. It behaves like TCP:
// a port without a listener refuses connections, and data on a cut link waits for the link.
// A host has one port, so its address names it.
package simnet

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"sync"
	"syscall"
	"time"
)

// Link is a host's connection to the network.
type Link struct {
	Delay time.Duration // one way; a packet takes the sum for its two hosts
	Rate  int           // inbound bytes per second on each connection; 0 is unlimited
	MTU   int           // larger packets from or to the host wait until it is raised; 0 is unlimited
}

// Network connects hosts. It is safe for concurrent use.
type Network struct {
	mu        sync.Mutex // guards all below, and every stream
	listeners map[string]*listener
	links     map[string]Link
	cut       map[route]bool
	refused   map[route]bool
	conns     map[*Conn]bool // the open ends that dialed
}

type route struct{ from, to string }

// New returns a network without faults.
func New() *Network {
	return &Network{
		listeners: map[string]*listener{}, links: map[string]Link{},
		cut: map[route]bool{}, refused: map[route]bool{}, conns: map[*Conn]bool{},
	}
}

// SetLink changes a host's link.
func (n *Network) SetLink(host string, l Link) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.links[host] = l
	n.wakeAll()
}

// Link returns a host's link.
func (n *Network) Link(host string) Link {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.links[host]
}

// SetCut stops or resumes all traffic between two hosts.
func (n *Network) SetCut(a, b string, cut bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cut[route{a, b}], n.cut[route{b, a}] = cut, cut
	n.wakeAll()
}

// wakeAll requires n.mu.
func (n *Network) wakeAll() {
	for c := range n.conns {
		c.in.wake()
		c.out.wake()
	}
}

// SetRefused makes a firewall refuse, or admit again, new connections in one direction.
func (n *Network) SetRefused(from, to string, refused bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.refused[route{from, to}] = refused
}

// Connected reports whether two hosts can connect to each other.
func (n *Network) Connected(a, b string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return !n.cut[route{a, b}] && !n.refused[route{a, b}] && !n.refused[route{b, a}] && (a == b || n.fits(route{a, b}, packetSize))
}

// fits requires n.mu.
func (n *Network) fits(r route, size int) bool {
	return size <= min(cmp.Or(n.links[r.from].MTU, size), cmp.Or(n.links[r.to].MTU, size))
}

// Conns returns the open connections that one host has dialed to another.
func (n *Network) Conns(from, to string) (conns []*Conn) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for c := range n.conns {
		if c.out.route == (route{from, to}) && !c.in.closed {
			conns = append(conns, c)
		}
	}
	return conns
}

// delay requires n.mu.
func (n *Network) delay(r route) time.Duration { return n.links[r.from].Delay + n.links[r.to].Delay }

// Dialer returns a host's equivalent of net.Dialer.DialContext.
func (n *Network) Dialer(from string) func(ctx context.Context, network, to string) (net.Conn, error) {
	return func(ctx context.Context, network, to string) (net.Conn, error) {
		n.mu.Lock()
		pause := 2 * n.delay(route{from, to})
		n.mu.Unlock()
		for ; ; pause = time.Second { // a lost SYN is sent again
			select {
			case <-ctx.Done():
				return nil, &net.OpError{Op: "dial", Net: network, Err: ctx.Err()}
			case <-time.After(pause):
			}
			if conn, err := n.connect(route{from, to}); err != nil {
				return nil, &net.OpError{Op: "dial", Net: network, Err: err}
			} else if conn != nil {
				return conn, nil
			}
		}
	}
}

// connect returns neither a connection nor an error if the SYN is lost.
func (n *Network) connect(r route) (*Conn, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.listeners[r.to]
	switch {
	case n.cut[r]:
		return nil, nil
	case l == nil || n.refused[r]:
		return nil, syscall.ECONNREFUSED
	}
	up, down := newStream(r), newStream(route{r.to, r.from})
	dialed := &Conn{net: n, in: down, out: up}
	select {
	case l.queue <- &Conn{net: n, in: up, out: down, dialer: dialed}:
		dialed.dialer, n.conns[dialed] = dialed, true
		return dialed, nil
	default:
		return nil, nil
	}
}

// Listen opens a host's port.
func (n *Network) Listen(host string) (net.Listener, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.listeners[host] != nil {
		return nil, fmt.Errorf("listen %s: %w", host, syscall.EADDRINUSE)
	}
	l := &listener{net: n, host: host, queue: make(chan *Conn, 128)}
	n.listeners[host] = l
	return l, nil
}

type listener struct {
	net   *Network
	host  string
	queue chan *Conn // closed by Close
}

func (l *listener) Accept() (net.Conn, error) {
	if conn, ok := <-l.queue; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func (l *listener) Close() error {
	l.net.mu.Lock()
	if l.net.listeners[l.host] == l {
		delete(l.net.listeners, l.host)
		close(l.queue)
	}
	l.net.mu.Unlock()
	for conn := range l.queue {
		conn.Close()
	}
	return nil
}

func (l *listener) Addr() net.Addr { return addr(l.host) }

type addr string

func (a addr) Network() string { return "tcp" }
func (a addr) String() string  { return string(a) }
