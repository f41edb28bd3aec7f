package logtime

import (
	"math"
	"time"

	"coordd/raftfsm/internal/clock"
	"coordd/raftfsm/internal/entry"
	"coordd/raftfsm/internal/monitor"
)

// wallTolerance is the ms by which wall time may differ from the majority's clocks.
const wallTolerance = 10

// WallTime returns the time of day by which the group interprets absolute deadlines.
func (k *Keeper) WallTime() time.Time {
	us, synced := k.replica.Clock.Micros()
	skipped := time.Duration(k.cfg.Skipped()) * time.Millisecond
	if !synced {
		return time.Now().Add(skipped)
	}
	return time.UnixMicro(us + k.replica.WallOffset()*1000).Add(skipped)
}

// followSurveys has a follower set its clock, and the leader raise the feature version and
// correct wall time.
func (k *Keeper) followSurveys() {
	var pending int64 // the step that the previous survey called for
	for r := k.replica; ; {
		select {
		case <-r.Context.Done():
			return
		case <-k.Surveyed:
		}
		s := *k.cfg.Surveys.Latest()
		if !r.Leads() {
			if pending = 0; !r.IsLeader() {
				k.syncClock(s)
			}
			continue
		}
		err := k.raise(k.cfg.NextVersion(r.ID, s), r.Clock.Now())
		if err == nil {
			err = r.SkipTo(k.cfg.Skipped()) // completes a fast-forward whose node failed
		}
		// Two surveys in a row must call for a step, so that a brief glitch has no effect.
		step := k.wallError(s)
		if err == nil && abs(step-pending) < abs(step)/2 {
			err, step = k.stepWallTime(step), 0
		}
		if pending = step; err != nil {
			r.Env.Log.Debug("feature version or wall time not updated", "group", r.ID, "error", err)
		}
	}
}

// syncClock sets the clock by the leader's or, if it is not in sync yet, by that of any node
// that is. It reports whether the clock is in sync.
func (k *Keeper) syncClock(s monitor.Survey) bool {
	r := k.replica
	_, synced := r.Clock.Micros()
	for id, a := range s {
		if span, ok := a.LogTime(r.ID); ok && id != r.Env.NodeID && (a.Groups[r.ID].Leader || !synced) {
			r.Clock.Sync(span)
			synced = true
		}
	}
	return synced
}

// advanceTo moves log time forward, never back, until wall time has reached wall.
func (k *Keeper) advanceTo(wall clock.Span) {
	k.replica.Clock.Sync(clock.Span{Lo: wall.Lo - k.replica.WallOffset()*1000, Hi: math.MaxInt64})
}

// wallError returns the step (ms) that the majority's clocks call for, or 0.
func (k *Keeper) wallError(s monitor.Survey) int64 {
	r := k.replica
	wall, ok := s.MajorityWall(r.Voters())
	if step := r.Clock.Distance(r.WallOffset(), wall); ok && abs(step) > wallTolerance {
		return step
	}
	return 0
}

func (k *Keeper) stepWallTime(ms int64) error {
	r := k.replica
	if ms == 0 {
		return nil
	}
	if abs(ms) >= monitor.SkewWarning {
		r.Env.Log.Warn("stepping cluster wall time to match the majority of clocks; relative TTLs and leases are not affected",
			"group", r.ID, "step", time.Duration(ms)*time.Millisecond)
	}
	return r.Commit(entry.Wall, r.Clock.Now(), r.WallOffset()+ms)
}

func abs(v int64) int64 { return max(v, -v) }
