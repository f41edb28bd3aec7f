package node

import (
	"context"
	"sync"
	"time"

	"coordd/commands"
	"coordd/commands/sentinel"
	"coordd/ring"
)

// sentinelInterval is how often the topology is checked for Sentinel events.
const sentinelInterval = 100 * time.Millisecond

// sentinelEvents publishes Sentinel's events. It checks the topology periodically, for each
// SENTINEL reply and for each new subscriber. A client therefore hears of the replacement of the
// master that it was given or that led when it subscribed, however briefly that master led.
type sentinelEvents struct {
	topology func() ring.Topology
	publish  func(channel, payload string, to func(*commands.Client) bool)

	mu            sync.Mutex // guards the watchers, and keeps topologies and events in order
	plain, secure *sentinel.Watcher
}

func newSentinelEvents(masterName string, topology func() ring.Topology, publish func(channel, payload string, to func(*commands.Client) bool)) *sentinelEvents {
	return &sentinelEvents{topology: topology, publish: publish, plain: sentinel.NewWatcher(masterName), secure: sentinel.NewWatcher(masterName)}
}

// observe returns the current topology after publishing what has changed since the last call.
// Plain and TLS clients each get their own ports.
func (s *sentinelEvents) observe() ring.Topology {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.topology()
	for _, e := range s.plain.Look(t) {
		s.publish(e.Channel, e.Payload, func(c *commands.Client) bool { return !c.TLS() })
	}
	for _, e := range s.secure.Look(t.For(true)) {
		s.publish(e.Channel, e.Payload, (*commands.Client).TLS)
	}
	return t
}

// run observes the topology until ctx ends.
func (s *sentinelEvents) run(ctx context.Context) {
	s.observe()
	every(ctx, sentinelInterval, func() { s.observe() })
}
