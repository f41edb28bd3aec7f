package load

import (
	"sync/atomic"
	"time"

	"coordd/integration/internal/stall"
)

// Board says which nodes are under a fault. Whoever talks to such a node may
// lose a connection or an outcome; nobody else may notice anything. Faults of a
// node may overlap. It may be used by many at a time.
type Board struct {
	Stalls stall.Detector // of the host

	nodes []nodeFaults
	began atomic.Int64 // the last fault, in ns since 1970
	ended atomic.Int64 // the same

	disturbances atomic.Int64 // in progress
	calmed       atomic.Int64 // when the last one ended, in ns since 1970
}

// nodeFaults counts the faults of one node.
type nodeFaults struct {
	begun atomic.Int64 // so far
	now   atomic.Int64 // under way
	down  atomic.Int64 // under way that leave it no process
}

func newBoard(nodes int) *Board { return &Board{nodes: make([]nodeFaults, nodes)} }

// Begin is called before a fault of a node (counted from 0) is made. A node that
// is down has no process that answers, so clients look for another.
func (b *Board) Begin(node int, down bool) {
	n := &b.nodes[node]
	b.began.Store(time.Now().UnixNano())
	n.now.Add(1)
	n.begun.Add(1)
	if down {
		n.down.Add(1)
	}
}

// End is called when the node has got over a fault, with what Begin was told.
func (b *Board) End(node int, down bool) {
	n := &b.nodes[node]
	if down {
		n.down.Add(-1)
	}
	b.ended.Store(time.Now().UnixNano())
	n.now.Add(-1)
}

func (b *Board) down(node int) bool { return b.nodes[node].down.Load() > 0 }

// anyHurt tells whether a node that has a process is under a fault, or none is up. A lost
// quorum is a fault of every node: see Members.
func (b *Board) anyHurt() bool {
	up := 0
	for i := range b.nodes {
		n := &b.nodes[i]
		switch {
		case n.down.Load() > 0:
		case n.now.Load() > 0:
			return true
		default:
			up++
		}
	}
	return up == 0
}

// nextUnhurt returns the first node after another that is under no fault, or else simply the next one.
func (b *Board) nextUnhurt(after int) int {
	for i := range b.nodes {
		if node := (after + 1 + i) % len(b.nodes); !b.look(node).hurt {
			return node
		}
	}
	return (after + 1) % len(b.nodes)
}

// allHurt reports whether a client has no node without a fault to turn to.
func (b *Board) allHurt() bool { return b.look(b.nextUnhurt(0)).hurt }

// anyHurtSince is anyHurt, but also true if a fault has ended after a time.
func (b *Board) anyHurtSince(t time.Time) bool { return b.anyHurt() || b.ended.Load() > t.UnixNano() }

// faultSince is anyHurtSince, but also true if a node has gone down after that time.
func (b *Board) faultSince(t time.Time) bool {
	return b.anyHurtSince(t) || b.began.Load() >= t.UnixNano()
}

// Disturb begins a time in which requests may be slow at any node, although they must not fail.
func (b *Board) Disturb() (end func()) {
	b.disturbances.Add(1)
	return func() {
		b.calmed.Store(time.Now().UnixNano())
		b.disturbances.Add(-1)
	}
}

// calmSince reports whether there has been no fault or disturbance from a time on.
func (b *Board) calmSince(t time.Time) bool {
	return b.disturbances.Load() == 0 && b.calmed.Load() < t.UnixNano() && !b.faultSince(t) && !b.Stalls.LongSince(t)
}

// A sight is what the board showed of a node at some moment.
type sight struct {
	node  int
	begun int64
	hurt  bool
	at    time.Time
}

func (b *Board) look(node int) sight {
	n := &b.nodes[node]
	begun := n.begun.Load()
	return sight{node: node, begun: begun, hurt: n.now.Load() > 0, at: time.Now()}
}

// touched tells whether the node was under a fault at any time since the sight,
// or the whole machine was.
func (b *Board) touched(s sight) bool {
	return s.hurt || b.nodes[s.node].begun.Load() != s.begun || b.Stalls.LongSince(s.at)
}

// StoodStill tells whether the machine itself stood still at any time since began,
// for so long that everybody's requests may have run out of time.
func (b *Board) StoodStill(began time.Time) bool { return b.Stalls.LongSince(began) }

// Stood is for how long, and how often, the machine has stood still so far.
func (b *Board) Stood() (d time.Duration, times int64) {
	return b.Stalls.LongTotal()
}

const stallTick = 100 * time.Millisecond
