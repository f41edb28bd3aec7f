package pubsub

import "coordd/internal/slots"

// replay is the time from a node's start to its first registration in a group. Messages from
// that time cannot be told apart from those that the node delivered before it restarted.
type replay struct {
	ended bool
	early []*change // subscriptions that timed out waiting for the group
}

// screenReplay reports whether the next message may be delivered. An idle group's messages are
// old until it has caught up. Those of a group with slots may be old or new, so early
// subscribers are disconnected rather than given a duplicate or a gap.
func (p *part) screenReplay() (deliver bool) {
	p.mu.Lock()
	early, idle := p.replay.early, !p.known && p.homed == slots.Set{}
	p.replay.early = nil
	p.mu.Unlock()
	if len(early) > 0 {
		for _, c := range early {
			p.drop(c.name, c.client)
		}
		p.reassign(causeReplay, func(missed clientSet) {
			for _, c := range early {
				missed[c.client] = struct{}{}
			}
		})
	}
	return !idle
}
