package raftfsm

import (
	"slices"
	"time"
)

// Wall time is log time plus an offset that is recorded in the log. The leader changes
// the offset when a majority of the voters' clocks are all ahead of wall time, or all
// behind it.
const (
	wallTolerance = 10   // ms by which wall time may differ from the majority
	skewWarning   = 1000 // ms by which a node's clock may differ before it logs a warning
)

// WallTime returns the time of day by which the group interprets absolute deadlines.
func (g *Group) WallTime() time.Time {
	us, synced := g.clock.micros()
	if !synced {
		return time.Now()
	}
	return time.UnixMicro(us + g.fsm.wallOffset.Load()*1000)
}

// majorityWall returns the wall times that no majority of voters contradicts: the median
// if all have answered. ok is false if fewer than a majority have.
func (s survey) majorityWall(voters []Member) (wall span, ok bool) {
	var los, his []int64
	for _, v := range voters {
		if a := s[v.ID]; a.Wall != 0 {
			w := a.wall()
			los, his = append(los, w.lo), append(his, w.hi)
		}
	}
	quorum := len(voters)/2 + 1
	if len(los) < quorum {
		return span{}, false
	}
	slices.Sort(los)
	slices.Sort(his)
	return span{los[len(los)-quorum], his[quorum-1]}, true
}

// wallError returns the step (ms) that the majority's clocks call for, or 0.
func (g *Group) wallError(s survey) int64 {
	wall, ok := s.majorityWall(g.voters())
	if !ok || g.FeatureVersion() < featureV2 {
		return 0
	}
	if step := g.clock.distance(g.fsm.wallOffset.Load(), wall); abs(step) > wallTolerance {
		return step
	}
	return 0
}

func (g *Group) stepWallTime(ms int64) error {
	if ms == 0 {
		return nil
	}
	if abs(ms) >= skewWarning {
		g.node.log.Warn("stepping cluster wall time to match the majority of clocks; relative TTLs and leases are not affected",
			"group", g.ID, "step", time.Duration(ms)*time.Millisecond)
	}
	return g.commit(entry{kind: wallEntry, now: g.clock.now(), value: g.fsm.wallOffset.Load() + ms})
}

// logClockSkew logs when this node's clock starts or stops disagreeing with the
// majority, and returns whether it disagrees now.
func (n *Node) logClockSkew(s survey, skewed bool) bool {
	offset, ok := n.clockOffset(s)
	if !ok {
		return skewed
	}
	ms := offset.Milliseconds()
	switch {
	case !skewed && abs(ms) >= skewWarning:
		n.log.Warn("this node's clock disagrees with the majority; check NTP", "offset", time.Duration(ms)*time.Millisecond)
		return true
	case skewed && abs(ms) < skewWarning/2:
		n.log.Info("this node's clock agrees with the majority again")
		return false
	}
	return skewed
}

func abs(v int64) int64 { return max(v, -v) }
