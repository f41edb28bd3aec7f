package topology

import (
	"context"
	"sync"
	"time"

	"coordd/commands"
	"coordd/commands/sentinel"
	"coordd/internal/wait"
	"coordd/ring"
	"coordd/server/internal/shards"
)

// sentinelInterval is how soon after a change the topology is checked for Sentinel events.
const sentinelInterval = 100 * time.Millisecond

// Sentinel publishes Sentinel's events. It checks the topology periodically, for each SENTINEL
// reply and for each new subscriber. A client therefore hears of the replacement of the master
// that it was given or that led when it subscribed, however briefly that master led.
type Sentinel struct {
	view    *View
	publish func(channel, payload string, to func(*commands.Client) bool)

	mu            sync.Mutex // guards the watchers, and keeps topologies and events in order
	plain, secure *sentinel.Watcher
}

// NewSentinel returns a Sentinel that publishes to this node's subscribers.
func NewSentinel(v *View, publish func(channel, payload string, to func(*commands.Client) bool)) *Sentinel {
	return &Sentinel{view: v, publish: publish, plain: sentinel.NewWatcher(v.Settings.MasterName), secure: sentinel.NewWatcher(v.Settings.MasterName)}
}

// Observe returns the topology after publishing what has changed since the last call. Plain and
// TLS clients each get their own ports.
func (s *Sentinel) Observe() ring.Topology {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.view.Build()
	if id := s.view.MasterGroup(); id != shards.First { // Sentinel looks at the first group
		t.Groups = []ring.GroupInfo{t.Group(shards.Registry), s.view.Raft.Info(id)}
		t.Groups[shards.First].ID = shards.First
	}
	for _, e := range s.plain.Look(t.For(false)) {
		s.publish(e.Channel, e.Payload, func(c *commands.Client) bool { return !c.TLS() })
	}
	for _, e := range s.secure.Look(t.For(true)) {
		s.publish(e.Channel, e.Payload, (*commands.Client).TLS)
	}
	return t
}

// Topology is Observe after a short wait for an election.
func (s *Sentinel) Topology() ring.Topology { return afterElections(s.Observe, shards.First) }

// Run calls Observe until ctx ends.
func (s *Sentinel) Run(ctx context.Context, activity *wait.Activity) {
	activity.Every(ctx, sentinelInterval, func() { s.Observe() })
}
