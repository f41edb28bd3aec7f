package raftfsm

import (
	"errors"
	"math"
	"time"

	"coordd/raftfsm/internal/transport"
)

// Leases must not run out while nobody can renew them. While a group has leases its
// leader commits an entry at least every leaseTick, so a longer gap in the log is an
// outage, whatever caused it, and every replica computes the same one.
const (
	leaseTick   = 250           // ms
	maxLeaseGap = 2 * leaseTick // ms of a gap between entries that count against leases
)

func (f *fsm) hasLeases() bool {
	return f.feature.Load() >= featureV2 && f.versioned != nil && f.versioned.HasLeases()
}

// adjustClocks tells the machine about the outage before e and the wall step in it.
func (f *fsm) adjustClocks(e *entry) {
	var outage int64
	if f.hasLeases() {
		if outage = e.now - f.now; e.kind != startEntry {
			outage -= maxLeaseGap
		}
	}
	step := e.kind == wallEntry
	if step && e.value < f.wallOffset.Load() && f.group.due(f.now) {
		step = false // it would revive expired keys that await deletion; the leader retries
	}
	if step {
		f.wallOffset.Store(e.value)
	}
	if f.versioned != nil && (step || outage > 0) {
		f.versioned.AdjustClocks(max(outage, 0), f.wallOffset.Load())
	}
}

func (f *fsm) setLogTime(ms int64) {
	f.now = ms
	f.logTime.Store(ms)
	f.group.clock.seen(ms, f.feature.Load() >= featureV2)
}

var errNoClocks = errors.New("a majority of the voters did not report their clocks")

// startTerm commits the entries that a new leader needs before it serves.
func (g *Group) startTerm() error {
	// Once this is applied, so are all earlier entries.
	if err := g.commit(entry{kind: tickEntry, now: g.outageStart()}); err != nil {
		return err
	}
	_, synced := g.clock.micros()
	if g.FeatureVersion() == featureV1 {
		wait := surveyGrace
		if g.fsm.logTime.Load() == 0 { // a new cluster starts at the highest version
			wait = surveyInterval
		}
		if err := g.raiseFeatureVersion(g.node.survey(wait, nil)); err != nil {
			return err
		}
		if g.FeatureVersion() == featureV1 && g.node.placed.Load() { // a group added at run time never serves at version 1
			return errNoClocks
		}
	} else if !synced {
		return g.resumeTime()
	}
	return g.commit(entry{kind: startEntry, now: g.clock.now()})
}

// outageStart estimates the log time up to which the previous leader worked. Counting
// from its last entry instead would let frequent elections stop the lease clock.
func (g *Group) outageStart() int64 {
	last := g.fsm.logTime.Load()
	if _, synced := g.clock.micros(); !synced {
		return last
	}
	contact := g.clock.now() - time.Since(g.raft.LastContact()).Milliseconds()
	return min(max(contact, last), last+leaseTick)
}

// resumeTime starts a term on a node that has lost track of log time by restarting. It
// takes the time from a peer that kept running, or else from the majority's wall clocks.
func (g *Group) resumeTime() error {
	s := g.node.survey(transport.RPCTimeout, g)
	wall, ok := s.majorityWall(g.voters())
	if !ok {
		return errNoClocks
	}
	if !g.syncClock(s) {
		if spread := time.Duration(wall.hi-wall.lo) * time.Microsecond; spread > transport.RPCTimeout { // more than a slow answer explains
			g.node.log.Warn("the reachable nodes' clocks disagree, so key TTLs resume from the earliest; check NTP", "group", g.ID, "spread", spread)
		}
		g.advanceClockTo(wall)
	}
	if err := g.commit(entry{kind: startEntry, now: g.clock.now()}); err != nil {
		return err
	}
	return g.stepWallTime(g.wallError(s))
}

// advanceClockTo moves log time forward, never back, until wall time has reached wall.
func (g *Group) advanceClockTo(wall span) {
	g.clock.sync(span{wall.lo - g.fsm.wallOffset.Load()*1000, math.MaxInt64})
}

// keepTime commits an empty entry when a deadline is due, or a lease tick, and nobody
// writes. It runs until the group closes.
func (g *Group) keepTime() {
	const idle = time.Hour
	t := time.NewTimer(idle)
	defer t.Stop()
	for {
		select {
		case <-g.closed:
			return
		case <-g.deadline:
		case <-t.C:
		}
		wait := idle
		if due := g.nextTick(); due != 0 && g.ready.Load() != 0 {
			wait = time.Duration(min(due-g.clock.now(), idle.Milliseconds())) * time.Millisecond // min keeps the Duration from overflowing
			if wait <= 0 {
				wait = idle // applying the tick signals g.deadline
				if g.tickWhile(func() bool { return g.nextTick() == due }) != nil {
					wait = steerInterval
				}
			}
		}
		t.Reset(wait)
	}
}

// tickWhile commits entries that only advance time for as long as needed returns true.
// Only one is in flight: ticks queued during a stall would fill the gap that reveals it.
func (g *Group) tickWhile(needed func() bool) error {
	g.ticking.Lock()
	defer g.ticking.Unlock()
	for needed() {
		if err := g.commit(entry{kind: tickEntry, now: g.clock.now()}); err != nil {
			return err
		}
	}
	return nil
}

// nextTick returns the log time at which the group needs an entry, or 0 for never.
func (g *Group) nextTick() int64 {
	due := g.fsm.machine.NextDeadline()
	if g.fsm.hasLeases() {
		return min(due, g.fsm.logTime.Load()+leaseTick)
	}
	return due
}
