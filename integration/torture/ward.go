//go:build linux

package main

import (
	"sync"
	"time"
)

// board is what a ward tells (load.Board).
type board interface {
	Begin(node int, down bool)
	End(node int, down bool)
}

// A ward knows who is hurt. Clients of the others must see no error while these
// are a majority; when they are not, everybody counts as hurt.
type ward struct {
	board   board
	sharded bool // any two members may be the majority of a group

	mu     sync.Mutex // guards all below
	hurt   []int      // per node: by how much
	member []bool     // per node: whether it counts for a majority
	lost   bool       // there is no majority
	ill    time.Time  // since when there always was a member that was hurt; zero: nobody is
}

func newWard(board board, members, nodes int) *ward {
	w := &ward{board: board, hurt: make([]int, nodes), member: make([]bool, nodes)}
	for i := range members {
		w.member[i] = true
	}
	return w
}

// admit is called before a node is hurt, discharge, once, when it is well again. A
// node that is down has no process that answers.
func (w *ward) admit(node int, down bool) (discharge func()) {
	w.board.Begin(node, down)
	w.change(func() { w.hurt[node]++ })
	return func() {
		w.change(func() { w.hurt[node]-- })
		w.board.End(node, down)
	}
}

// join and leave change who counts for a majority.
func (w *ward) join(node int)  { w.change(func() { w.member[node] = true }) }
func (w *ward) leave(node int) { w.change(func() { w.member[node] = false }) }

// members counts who belongs to the cluster.
func (w *ward) members() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	n, _ := w.count()
	return n
}

func (w *ward) isHurt(node int) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.hurt[node] > 0
}

func (w *ward) quorumLost() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.lost
}

func (w *ward) count() (members, well int) {
	for i, is := range w.member {
		if is {
			members++
			if w.hurt[i] == 0 {
				well++
			}
		}
	}
	return members, well
}

// wellTill is when all members were well for the last time, now or in the past.
func (w *ward) wellTill() time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.ill.IsZero() {
		return time.Now()
	}
	return w.ill
}

// change does something and sees whether there still is a majority.
func (w *ward) change(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
	members, well := w.count()
	switch {
	case well == members:
		w.ill = time.Time{}
	case w.ill.IsZero():
		w.ill = time.Now()
	}
	if lost := well <= members/2 || w.sharded && members-well > minReplicas/2; lost != w.lost {
		w.lost = lost
		for i := range w.hurt {
			if lost {
				w.board.Begin(i, false)
			} else {
				w.board.End(i, false)
			}
		}
	}
}
