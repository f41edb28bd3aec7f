package admin

import (
	"sync"
	"time"
)

// sample takes the counters as an argument because Config.Stats walks all tracked keys.
func (a *admin) sample(counters Traffic) {
	a.seeMemory()
	a.rates(counters)
}

// rates returns commands and bytes per second.
func (a *admin) rates(n Traffic) (commands, in, out float64) {
	return a.pace.look(traffic{a.Now(), n.Commands, n.BytesIn, n.BytesOut}, n.Started)
}

// pace derives rates from the last two samples of the counters.
type pace struct {
	mu           sync.Mutex // guards what follows
	before, last traffic
}

// traffic is what a node's counters said at some time.
type traffic struct {
	at                time.Time
	commands, in, out uint64
}

// minPace is the shortest time that says anything, for those who look often, or are many.
const minPace = time.Second

// look takes note of the counters and returns what they rose by, a second. They were 0
// when the node started.
func (p *pace) look(now traffic, started time.Time) (commands, in, out float64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.last.at.IsZero() {
		p.before.at, p.last.at = started, started
	}
	if now.at.Sub(p.last.at) >= minPace {
		p.before, p.last = p.last, now
	}
	seconds := max(now.at.Sub(p.before.at), minPace).Seconds()
	rise := func(from, to uint64) float64 { return float64(to-min(from, to)) / seconds }
	return rise(p.before.commands, now.commands), rise(p.before.in, now.in), rise(p.before.out, now.out)
}
