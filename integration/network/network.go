// Package network stands between nodes, as a network would: each node is reached
// through a gate, and rules say what becomes of what one node sends to another.
//
// Nodes speak TCP, and a network cannot reorder or repeat what is inside a stream:
// the systems at its ends put that right. What it can do to them, streams show: they
// stand still for as long as lost packets are sent again, they break, and what was
// on its way is lost. So reordering is that streams overtake one another, by a little
// (Delay with Jitter, of each its own) or for good: one breaks for who sends, and what
// it has sent comes behind what he says on the next (Stray). And repetition is what
// the nodes do themselves when a request has arrived and its answer has not (Deaf,
// Unheard).
package network

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"time"

	"coordd/integration/cluster"
)

// An Effect is what becomes of what one node sends to another. The zero Effect is
// a network that does nothing.
type Effect struct {
	Cut    bool          // nothing arrives; what was held back comes when the cut has ended
	Sever  bool          // with Cut or Deaf: the connections break when it has ended
	Deaf   bool          // what is sent is lost for good
	Delay  time.Duration // everything takes so long
	Jitter time.Duration // and up to so much longer, for each piece anew
	Stall  float64       // share of pieces that stand still for stallFor, as a lost packet does
	Break  float64       // share of pieces with which the connection breaks

	// SmallMTU is Cut for pieces above smallMTU bytes, and so for all that follows one on its stream.
	SmallMTU bool
	// Stray is the share of pieces with which the connection breaks for who sends alone.
	// They, and what went before, still arrive, up to strayFor later.
	Stray float64
	// Unheard is the share of answers that are lost with their connection.
	Unheard float64
}

const smallMTU = 1400

// stallFor is the least time after which TCP sends a lost packet again on Linux.
const stallFor = 200 * time.Millisecond

// strayFor is longer than an election takes: what a leader has sent may come under the
// next one. A system sends the rest of a closed connection again for minutes.
const strayFor = 3 * time.Second

// join is what two effects together come to.
func (e Effect) join(o Effect) Effect {
	return Effect{
		Cut: e.Cut || o.Cut, Sever: e.Sever || o.Sever, Deaf: e.Deaf || o.Deaf, SmallMTU: e.SmallMTU || o.SmallMTU,
		Delay: e.Delay + o.Delay, Jitter: e.Jitter + o.Jitter,
		Stall: max(e.Stall, o.Stall), Break: max(e.Break, o.Break),
		Stray: max(e.Stray, o.Stray), Unheard: max(e.Unheard, o.Unheard),
	}
}

// losesData reports whether the connections under e must break when it ends.
func (e Effect) losesData() bool { return e.Deaf || e.Cut && e.Sever }

// A Rule is the effect on what node from sends to node to, counted from 0.
type Rule func(from, to int) Effect

// Network is the gates and the rules. It may be used by many at a time.
type Network struct {
	who    func(net.Conn) (int, bool)
	asking sync.Mutex // held while who is asked

	mu      sync.Mutex // guards all below
	rand    *rand.Rand
	rules   map[int]Rule
	exempt  []int         // nodes between which no rule holds
	made    int           // rules and connections so far, for their names and order
	changed chan struct{} // closed, and made anew, with every change of the rules
	streams map[*stream]bool
	counts  Counts
}

// Counts are how often something came of an effect.
type Counts struct {
	Overtaken int // connections that strayed, and whose last words came when a newer one was in use
	Unheard   int // connections that were lost with an answer
}

// New makes a network without rules. who tells which node has dialled a connection; it is
// asked for one at a time.
func New(seed uint64, who func(net.Conn) (node int, known bool)) *Network {
	return &Network{
		who: who, rand: rand.New(rand.NewPCG(seed, 1<<33)), rules: map[int]Rule{},
		changed: make(chan struct{}), streams: map[*stream]bool{},
	}
}

// Gate opens the way to a node, and returns the address where others reach it. It
// is closed at the end of the test.
func (n *Network) Gate(t cluster.T, node int, server string) (addr string) {
	t.Helper()
	ln, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", cluster.FreePorts(t, 1)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ln.Close()
		n.breakAll(func(*stream) bool { return true })
	})
	go func() { // ends when the listener is closed
		for {
			conn, err := ln.Accept()
			if err != nil {
				return
			}
			go n.carry(conn, node, server) // ends with the connection
		}
	}()
	return ln.Addr().String()
}

// Impose adds a rule to those that hold. lift takes it away again.
func (n *Network) Impose(r Rule) (lift func()) {
	n.mu.Lock()
	name := n.made
	n.made++
	n.rules[name] = r
	n.tell()
	n.mu.Unlock()
	return func() {
		n.mu.Lock()
		delete(n.rules, name)
		n.tell()
		n.mu.Unlock()
		n.breakAll(func(s *stream) bool { return r(s.from, s.to).losesData() })
	}
}

// Exempt suspends all rules between some nodes until end is called. Calls must not overlap.
func (n *Network) Exempt(nodes []int) (end func()) {
	set := func(nodes []int) []Rule {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.exempt = nodes
		n.tell()
		return slices.Collect(maps.Values(n.rules))
	}
	for _, r := range set(nodes) {
		n.breakAll(func(s *stream) bool {
			return slices.Contains(nodes, s.from) && slices.Contains(nodes, s.to) && r(s.from, s.to).losesData()
		})
	}
	return func() { set(nil) }
}

// tell wakes those who wait for a change. The caller holds mu.
func (n *Network) tell() {
	close(n.changed)
	n.changed = make(chan struct{})
}

// effect is that of all rules together, and when to ask again.
func (n *Network) effect(from, to int) (Effect, <-chan struct{}) {
	n.mu.Lock()
	defer n.mu.Unlock()
	var e Effect
	if slices.Contains(n.exempt, from) && slices.Contains(n.exempt, to) {
		return e, n.changed
	}
	for _, r := range n.rules {
		e = e.join(r(from, to))
	}
	return e, n.changed
}

// Counts are those so far.
func (n *Network) Counts() Counts {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.counts
}

func (n *Network) count(c func(*Counts)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	c(&n.counts)
}

// chance draws from the network's random numbers.
func (n *Network) chance(share float64) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.rand.Float64() < share
}

func (n *Network) upTo(d time.Duration) time.Duration {
	if d <= 0 {
		return 0
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return time.Duration(n.rand.Int64N(int64(d)))
}

// breakAll breaks the connections of some streams.
func (n *Network) breakAll(which func(*stream) bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for s := range n.streams {
		if which(s) {
			s.hangUp()
		}
	}
}
