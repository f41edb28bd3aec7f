// Package network puts TCP proxies between real processes, so that a test can cut the links
// between them. Other network faults are simulated: see internal/testing/simnet.
package network

import (
	"fmt"
	"net"
	"sync"
	"time"

	"coordd/internal/testing/testrig/cluster"
)

// refusalDelay keeps an unidentified caller from dialing again at once.
const refusalDelay = 100 * time.Millisecond

// Network is a set of proxies and cuts. It is safe for concurrent use. Nodes are counted from 0.
type Network struct {
	identify    func(net.Conn) (node int, known bool)
	identifying sync.Mutex // held during identify, which is too slow to run for many connections at once

	mu      sync.Mutex // guards all below
	changed sync.Cond  // signals a change of any of them, or a closed stream
	cuts    map[*cut]bool
	streams map[*stream]bool
}

type cut struct {
	blocks func(from, to int) bool
	severs bool
}

// A stream is one direction of a connection.
type stream struct {
	from, to int
	in, out  net.Conn
}

// New returns a network without cuts. identify tells which node has dialed a connection.
func New(identify func(net.Conn) (node int, known bool)) *Network {
	n := &Network{identify: identify, cuts: map[*cut]bool{}, streams: map[*stream]bool{}}
	n.changed.L = &n.mu
	return n
}

// Proxy returns an address at which others reach a node's server, until the test ends.
func (n *Network) Proxy(t cluster.T, node int, server string) (addr string) {
	t.Helper()
	ln, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", cluster.FreePorts(t, 1)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ln.Close()
		n.change(func() { n.closeStreams(func(*stream) bool { return true }) })
	})
	go func() { // ends when the listener is closed
		for {
			conn, err := ln.Accept()
			if err != nil {
				return
			}
			go n.serve(conn, node, server) // ends with the connection
		}
	}()
	return ln.Addr().String()
}

// Cut holds back what one node sends to another if blocks says so. heal delivers that data, or
// closes its connections if severs is set. Cuts may overlap.
func (n *Network) Cut(blocks func(from, to int) bool, severs bool) (heal func()) {
	c := &cut{blocks, severs}
	n.change(func() { n.cuts[c] = true })
	return func() {
		n.change(func() {
			delete(n.cuts, c)
			n.closeStreams(func(s *stream) bool { return severs && blocks(s.from, s.to) })
		})
	}
}

func (n *Network) change(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f()
	n.changed.Broadcast()
}

// blocked requires n.mu.
func (n *Network) blocked(s *stream) bool {
	for c := range n.cuts {
		if c.blocks(s.from, s.to) {
			return true
		}
	}
	return false
}

// closeStreams requires n.mu.
func (n *Network) closeStreams(selected func(*stream) bool) {
	for s := range n.streams {
		if selected(s) {
			s.in.Close()
			s.out.Close()
			delete(n.streams, s)
		}
	}
}

func (n *Network) serve(conn net.Conn, to int, server string) {
	n.identifying.Lock()
	from, known := n.identify(conn)
	n.identifying.Unlock()
	if !known {
		time.Sleep(refusalDelay)
		conn.Close()
		return
	}
	upstream, err := net.Dial("tcp", server)
	if err != nil {
		conn.Close()
		return
	}
	requests, replies := &stream{from, to, conn, upstream}, &stream{to, from, upstream, conn}
	n.change(func() { n.streams[requests], n.streams[replies] = true, true })
	for _, s := range []*stream{requests, replies} {
		go func() { // ends with either direction
			n.forward(s)
			n.change(func() { n.closeStreams(func(s *stream) bool { return s == requests || s == replies }) })
		}()
	}
}

// forward copies a stream until it ends. A cut holds back the end too.
func (n *Network) forward(s *stream) {
	buf := make([]byte, 32<<10)
	for {
		size, readErr := s.in.Read(buf)
		n.mu.Lock()
		for n.streams[s] && n.blocked(s) {
			n.changed.Wait()
		}
		n.mu.Unlock()
		if _, err := s.out.Write(buf[:size]); err != nil || readErr != nil {
			return
		}
	}
}
