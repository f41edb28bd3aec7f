//go:build linux

package main

import (
	"fmt"
	"path/filepath"
	"time"

	"coordd/integration/internal/build"
)

// clockFaults change the wall clocks of nodes. No client may see an error because of
// them, and TTLs and leases must keep their length.
var clockFaults = []fault{
	{name: "clock-forward", what: "the wall clock of a node jumps forward", make: func(r *run) *injury { return r.jump(r.between(0, mostAhead), 0) }},
	{name: "clock-back", what: "the wall clock of a node jumps back", make: func(r *run) *injury { return r.jump(-r.between(0, mostAhead), 0) }},
	{name: "clock-fast", what: "the wall clock of a node runs twice as fast", make: func(r *run) *injury { return r.jump(0, 1) }},
	{name: "clock-slow", what: "the wall clock of a node runs at half the speed", make: func(r *run) *injury { return r.jump(0, -0.5) }},
	{name: "clock-jumps", what: "the wall clocks of all nodes jump about", make: (*run).jumpAbout},
}

// mostAhead bounds how wrong a clock gets. At feature version 1, log time stands
// still for that long after the clock is corrected.
const mostAhead = 5 * time.Second

// setClock tells a node how far its clock is off, and how much faster it runs from
// now on.
func (r *run) setClock(node int, offset time.Duration, rate float64) {
	if err := r.clock(node).Set(offset, rate); err != nil {
		r.Fatal(err)
	}
}

func (r *run) clock(node int) build.Clock {
	return build.Clock(filepath.Join(r.dir, fmt.Sprintf("clock-%d", node)))
}

// clockRecovery is how long cluster time may stay wrong after the clocks are corrected.
const clockRecovery = 2 * mostAhead

// beginClockFault records that clocks are wrong until end is called. Only feature
// version 1 measures durations with them, so only there are the checkers told.
func (r *run) beginClockFault() (end func()) {
	excused := func(time.Duration) {}
	if r.startsAtVersion1() && !r.raised {
		excused = r.load.Clock.Disturb(r.members.LastHealthy())
	}
	r.clockFaults++
	return func() {
		r.clockFaults--
		r.clocksCorrected = time.Now()
		excused(clockRecovery)
	}
}

// excuseDowntime relaxes the expiry checks if clocks are wrong while there is no quorum:
// a majority that restarts has only its wall clocks to measure the downtime with.
func (r *run) excuseDowntime() {
	if r.members.QuorumLost() && (r.clockFaults > 0 || time.Since(r.clocksCorrected) < clockRecovery) {
		r.load.Clock.Disturb(r.members.LastHealthy())(clockRecovery)
	}
}

// jump sets the clock of a node, of the leader more often than not.
func (r *run) jump(offset time.Duration, rate float64) *injury {
	node := r.anyone()
	if leader := r.leader(); leader >= 0 && r.rand.IntN(3) > 0 {
		node = leader
	}
	if r.skewed[node] {
		return nil
	}
	end := r.beginClockFault()
	r.skewed[node] = true
	r.setClock(node, offset, rate)
	return &injury{what: r.Nodes[node].Name, lasts: r.between(shortest, mostAhead), heal: func() {
		r.setClock(node, 0, 0)
		r.skewed[node] = false
		end()
	}}
}

func (r *run) jumpAbout() *injury {
	for i := range r.nodes {
		if r.skewed[i] {
			return nil
		}
	}
	end := r.beginClockFault()
	for range 5 {
		for i := range r.nodes {
			r.setClock(i, r.between(-mostAhead, mostAhead), 0)
		}
		time.Sleep(r.between(10*time.Millisecond, 300*time.Millisecond)) // jumps, not one jump
	}
	return &injury{lasts: r.between(shortest, usual), heal: func() {
		for i := range r.nodes {
			r.setClock(i, 0, 0)
		}
		end()
	}}
}
