package renewal

import "time"

const (
	// long is the length of the commands between which a group leaves time for a handover.
	long = time.Second
	// handover is the time in which a new holder hears of its grant, and confirms it.
	handover = 250 * time.Millisecond
	// veryLong is the length from which a postponed expiry cannot wait for one more command. It is the
	// shortest TTL that the guarantees cover.
	veryLong = 2 * time.Second
	// maxClosed bounds how long a Gate stays closed after a command.
	maxClosed = maxGrace + 2*handover
	// seriesGap is the longest time between two commands of a series.
	seriesGap = maxClosed + handover
)

// Timed is a state machine whose entries are timed.
type Timed interface {
	Stall() *Stall
	// ExpiryPostponed reports whether something waits for the end of a Notice to expire.
	ExpiryPostponed() bool
	// SlowScript returns the text, digest or function name of the last script that was slow, or "".
	SlowScript() string
}

// Gate leaves time for renewals, expiry and grants between the commands of a series of long ones. A lone
// command does not close it, because renewals may be waiting behind other writes on their connections.
// It is for one goroutine.
type Gate struct {
	Machine Timed

	postponed time.Time // when an expiry was last found to be
}

// Closed reports whether the leader should propose nothing but renewals for now. isQueued reports whether one
// of the other commands contains a text.
func (g *Gate) Closed(isQueued func(text string) bool) bool {
	began, last := g.Machine.Stall().state()
	if !began.IsZero() && time.Since(began) >= slow {
		return true // an entry that is appended now would run at once after this command
	}
	if last.ended.IsZero() || time.Since(last.ended) >= maxClosed {
		return false
	}
	if script := g.Machine.SlowScript(); !last.follows && (script == "" || !isQueued(script)) {
		return false
	}
	if last.took >= veryLong && g.Machine.ExpiryPostponed() {
		g.postponed = time.Now()
	}
	return time.Since(last.ended) < handover || time.Since(g.postponed) < handover
}
