package status

import (
	"sync/atomic"
	"time"

	"coordd/commands"
	"coordd/commands/admin"
)

// Counters has the counters of INFO. It is safe for concurrent use.
type Counters struct {
	Started        time.Time
	Read           func() admin.Node // returns those that other components keep
	EvictedScripts atomic.Uint64

	expired, expiredMembers atomic.Uint64
	base                    atomic.Pointer[admin.Node] // Total at the last Reset, if any
}

// CountExpired counts what an entry has expired, except during log replay.
func (c *Counters) CountExpired(e *commands.Effects) {
	for i := range e.Touched {
		if t := &e.Touched[i]; (t.Expired || t.ExpiredMembers > 0) && e.Now >= c.Started.UnixMilli() {
			if c.expiredMembers.Add(uint64(t.ExpiredMembers)); t.Expired {
				c.expired.Add(1)
			}
		}
	}
}

// Total returns the counters since the node started.
func (c *Counters) Total() admin.Node {
	n := c.Read()
	n.Started, n.Expired, n.ExpiredMembers, n.EvictedScripts = c.Started, c.expired.Load(), c.expiredMembers.Load(), c.EvictedScripts.Load()
	return n
}

// Reset implements CONFIG RESETSTAT.
func (c *Counters) Reset() { c.base.Store(new(c.Total())) }

// SinceReset returns the counters since the last Reset.
func (c *Counters) SinceReset() admin.Node {
	stats := c.Total()
	if was := c.base.Load(); was != nil {
		stats.Connections -= was.Connections
		stats.Rejected -= was.Rejected
		stats.BytesIn -= was.BytesIn
		stats.BytesOut -= was.BytesOut
		stats.Commands -= was.Commands
		stats.Errors -= was.Errors
		stats.InputOverruns -= was.InputOverruns
		stats.OutputOverruns -= was.OutputOverruns
		stats.EvictedScripts -= was.EvictedScripts
		stats.Hits -= was.Hits
		stats.Misses -= was.Misses
		stats.Evicted -= was.Evicted
		stats.Expired -= was.Expired
		stats.ExpiredMembers -= was.ExpiredMembers
		stats.Denied.Auth -= was.Denied.Auth
		stats.Denied.Command -= was.Denied.Command
		stats.Denied.Key -= was.Denied.Key
		stats.Denied.Channel -= was.Denied.Channel
	}
	return stats
}
