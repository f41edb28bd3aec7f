package stall

import (
	"slices"
	"time"

	"coordd/internal/renewal"
)

const (
	// long is the length of the commands between which a group leaves a gap.
	long = time.Second
	// handover is the time in which a new holder hears of its grant, and confirms it.
	handover = 250 * time.Millisecond
	// veryLong is the length from which a postponed expiry cannot wait for one more command. It is the
	// shortest TTL that the guarantees cover.
	veryLong = 2 * time.Second
	maxGap   = maxGrace + 2*handover
	// seriesGap is the longest time between two commands of a series.
	seriesGap     = maxGap + handover
	maxSignatures = 16
)

// Timed is a state machine whose entries are timed.
type Timed interface {
	Stall() *Timer
	// Heaviest returns the signature of what did the most work among cmds, which have just been applied.
	Heaviest(cmds [][]byte) renewal.Signature
	// Deferral returns a substitute for cmd that has its sender propose it again, if that is possible and
	// something in it matches. Otherwise it returns nil.
	Deferral(cmd []byte, matches func(renewal.Signature) bool) []byte
	// ExpiryPostponed reports whether something waits for the end of a Notice to expire.
	ExpiryPostponed() bool
}

// series is the long commands that have followed each other.
type series struct {
	took       time.Duration // the last one
	ended      time.Time
	signatures []renewal.Signature // never changed in place
	varies     bool                // the last one was neither the first nor a repeat
}

func (s series) with(began time.Time, signature renewal.Signature) series {
	next := series{took: time.Since(began), ended: time.Now()}
	if began.Sub(s.ended) < seriesGap {
		next.signatures = s.signatures
	}
	if !slices.Contains(next.signatures, signature) {
		next.varies = len(next.signatures) > 0
		kept := next.signatures[:min(len(next.signatures), maxSignatures-1)]
		next.signatures = append([]renewal.Signature{signature}, kept...)
	}
	return next
}

// mayContinue reports whether a command is likely to be the next.
func (s series) mayContinue(with renewal.Signature) bool {
	return slices.Contains(s.signatures, with) || s.varies && with.Name == s.signatures[0].Name
}

// Gate keeps a long command from being repeated until the locks and leases that it has kept alive have
// expired and passed on. All other commands run meanwhile. It is for one goroutine.
type Gate struct {
	Machine Timed

	postponed time.Time // when an expiry was last found to be
}

// Stalled reports whether a slow command is running. An entry that is appended now would follow it without a gap.
func (g *Gate) Stalled() bool { return g.Machine.Stall().Slow() > 0 }

// Filter returns the commands to propose now instead of cmds, and whether it has deferred any.
func (g *Gate) Filter(cmds [][]byte) (_ [][]byte, deferred bool) {
	_, last := g.Machine.Stall().state()
	if !g.inGap(last) {
		return cmds, false
	}
	cmds = slices.Clone(cmds)
	for i, cmd := range cmds {
		if substitute := g.Machine.Deferral(cmd, last.mayContinue); substitute != nil {
			cmds[i], deferred = substitute, true
		}
	}
	return cmds, deferred
}

func (g *Gate) inGap(after series) bool {
	if after.ended.IsZero() || time.Since(after.ended) >= maxGap {
		return false
	}
	if after.took >= veryLong && g.Machine.ExpiryPostponed() {
		g.postponed = time.Now()
	}
	return time.Since(after.ended) < handover || time.Since(g.postponed) < handover
}
