package status

import (
	"sync"
	"time"

	"coordd/internal/health"
)

// trafficWindow is the period of health.Node.LastMinute.
const trafficWindow = time.Minute

// RecentTraffic derives the last minute's traffic from samples of a node's totals, which began at
// zero. It is safe for concurrent use.
type RecentTraffic struct {
	Totals func() health.Traffic

	mu      sync.Mutex      // guards what follows
	base    health.Traffic  // the newest sample from before the window
	samples []trafficSample // within the window, oldest first
}

type trafficSample struct {
	at     time.Time
	totals health.Traffic
}

// Sample notes the totals. The window is as exact as the interval between calls.
func (r *RecentTraffic) Sample() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.samples = append(r.samples, trafficSample{time.Now(), r.Totals()})
	for time.Since(r.samples[0].at) >= trafficWindow {
		r.base, r.samples = r.samples[0].totals, r.samples[1:]
	}
}

// LastMinute returns how much the totals have grown within the window.
func (r *RecentTraffic) LastMinute() health.Traffic {
	r.mu.Lock()
	defer r.mu.Unlock()
	totals := r.Totals()
	commands := totals.Commands - r.base.Commands
	// A transaction counts at its EXEC, and its other commands may be older than the window.
	return health.Traffic{Commands: commands, AcrossGroups: min(totals.AcrossGroups-r.base.AcrossGroups, commands)}
}
