//go:build linux

package main

import (
	"syscall"
	"time"
)

// Pauses and absences last longer than an election, and now and then longer than
// requests may wait.
const (
	shortest = 500 * time.Millisecond
	usual    = 4 * time.Second
	longest  = 13 * time.Second
)

// processFaults are done to processes.
var processFaults = []fault{
	{name: "kill-leader", what: "kill -9 of the leader", make: func(r *run) *injury { return r.kill(r.leader()) }},
	{name: "kill-one", what: "kill -9 of any node", make: func(r *run) *injury { return r.kill(r.free()) }},
	{name: "kill-majority", what: "kill -9 of a majority at once", make: func(r *run) *injury { return r.killSome(r.majority()) }},
	{name: "kill-all", what: "kill -9 of all nodes at once", make: func(r *run) *injury { return r.killSome(r.rand.Perm(r.nodes)) }},
	{name: "kill-twice", what: "kill -9 of a node, and again while it starts", make: (*run).killTwice},
	{name: "pause-leader", what: "SIGSTOP of the leader, then SIGCONT", make: func(r *run) *injury { return r.pause(r.leader()) }},
	{name: "pause-follower", what: "SIGSTOP of a follower, then SIGCONT", make: func(r *run) *injury { return r.pause(r.follower()) }},
	{name: "pause-long", what: "SIGSTOP of one node, of the leader in half the cases, for longer than any timeout", make: (*run).pauseLong},
	{name: "pause-majority", what: "SIGSTOP of a majority", make: func(r *run) *injury { return r.pauseSome(r.majority()) }},
	{name: "freeze", what: "SIGSTOP of all nodes for half a minute, as a machine does that is moved", make: (*run).freeze},
	{name: "starve-leader", what: "the leader runs for a tenth of the time, as under a CPU quota", make: (*run).starve},
	{name: "stutter", what: "SIGSTOP and SIGCONT of the leader, again and again, each as long as an election takes", make: (*run).stutter},
	{name: "restart", what: "SIGTERM of any node, then a start", make: func(r *run) *injury { return r.restart(r.free()) }},
	{name: "rolling-restart", what: "SIGTERM and start of one node after the other", alone: true, make: (*run).rollingRestart},
}

// lasting draws how long something lasts.
func (r *run) lasting() time.Duration {
	if r.rand.IntN(8) == 0 {
		return longest
	}
	return r.between(shortest, usual)
}

// some are the founders of a list whose processes nobody has touched.
func (r *run) some(nodes []int) []int {
	var free []int
	for _, i := range nodes {
		if i >= 0 && !r.held[i] {
			free = append(free, i)
		}
	}
	return free
}

func (r *run) kill(node int) *injury { return r.killSome([]int{node}) }

// killSome kills nodes at once, as a loss of power would.
func (r *run) killSome(nodes []int) *injury {
	if nodes = r.some(nodes); len(nodes) == 0 {
		return nil
	}
	in := r.hold(true, nodes...)
	for _, i := range nodes {
		_ = r.Nodes[i].Process().Signal(syscall.SIGKILL) // Kill below waits for it
	}
	for _, i := range nodes {
		r.Nodes[i].Kill(r)
	}
	in.lasts = r.lasting()
	in.healEach(func(i int) { r.Nodes[i].Start(r) })
	return in
}

func (r *run) killTwice() *injury {
	node := r.free()
	in := r.kill(node)
	if in == nil {
		return nil
	}
	r.Nodes[node].Start(r)
	// Any moment of the start is as good as any other.
	time.Sleep(r.between(time.Millisecond, 300*time.Millisecond))
	r.Nodes[node].Kill(r)
	return in
}

func (r *run) pause(node int) *injury { return r.pauseSome([]int{node}) }

// pauseSome leaves the connections to the nodes open: reads and writes are on their
// way to them all the while, and they answer them when they wake up.
func (r *run) pauseSome(nodes []int) *injury {
	if nodes = r.some(nodes); len(nodes) == 0 {
		return nil
	}
	in := r.hold(false, nodes...)
	for _, i := range nodes {
		r.Nodes[i].Pause(r)
	}
	in.lasts = r.lasting()
	in.healEach(func(i int) { r.Nodes[i].Resume(r) })
	return in
}

// pauseLong has the others do without a node until they have given up all that waits for it.
func (r *run) pauseLong() *injury {
	in := r.pause(r.leaderOrAny())
	if in != nil {
		in.lasts, in.full = r.between(31*time.Second, 35*time.Second), true // raftfsm's reachWithin is 30 s
	}
	return in
}

// freeze lasts longer than any timeout of the server.
func (r *run) freeze() *injury {
	in := r.pauseSome(r.rand.Perm(r.nodes))
	if in != nil {
		in.lasts, in.full = r.between(22*time.Second, 30*time.Second), true
	}
	return in
}

// stutter wakes the old leader up in the middle of elections.
func (r *run) stutter() *injury {
	node := r.leader()
	if node < 0 {
		return nil
	}
	in := r.hold(false, node)
	for range 3 {
		r.Nodes[node].Pause(r)
		time.Sleep(r.between(400*time.Millisecond, 1200*time.Millisecond)) // about an election
		r.Nodes[node].Resume(r)
		time.Sleep(r.between(10*time.Millisecond, 300*time.Millisecond))
	}
	return in
}

// starve pauses the leader too briefly for an election, but for long enough that it may hand over.
func (r *run) starve() *injury {
	node := r.leader()
	if node < 0 {
		return nil
	}
	in := r.hold(false, node)
	for range 50 {
		r.Nodes[node].Pause(r)
		time.Sleep(90 * time.Millisecond)
		r.Nodes[node].Resume(r)
		time.Sleep(10 * time.Millisecond)
	}
	return in
}

// restart stops a node in good order.
func (r *run) restart(node int) *injury {
	if node < 0 {
		return nil
	}
	in := r.hold(true, node)
	n := r.Nodes[node]
	n.StopIn(r, stopWithin)
	in.lasts = r.between(10*time.Millisecond, time.Second)
	in.heal = func() { n.Start(r) }
	return in
}

// stopWithin is longer than requests to nodes that do not answer take.
const stopWithin = time.Minute

// rollingRestart is what an operator does: the next node when the last is back.
func (r *run) rollingRestart() *injury {
	for i := range r.nodes {
		r.restartAndSettle(i)
	}
	return &injury{}
}

func (r *run) restartAndSettle(node int) {
	r.release(r.restart(node))
	r.settle()
}
