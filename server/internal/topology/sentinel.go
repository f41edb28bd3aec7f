package topology

import (
	"context"
	"sync"
	"time"

	"coordd/commands/core"
	"coordd/frontend/sentinel"
	"coordd/internal/wait"
	"coordd/ring"
	"coordd/server/internal/peerstatus"
	"coordd/server/internal/shards"
)

// sentinelInterval is how soon after a change the topology is checked for Sentinel events.
const sentinelInterval = 100 * time.Millisecond

// Sentinel publishes Sentinel's events. It checks the topology periodically, for each SENTINEL
// reply and for each new subscriber. A client therefore hears of the replacement of the master
// that it was given or that led when it subscribed, however briefly that master led.
type Sentinel struct {
	view      *View
	peerPorts func(id string) peerstatus.Ports
	publish   func(channel, payload string, to func(*core.Client) bool)

	mu        sync.Mutex // guards the watchers, and keeps topologies and events in order
	audiences []audience
}

// audience is the subscribers that are told the same addresses.
type audience struct {
	tls, sentinelPort bool
	watcher           *sentinel.Watcher
}

func (a audience) has(c *core.Client) bool {
	return c.TLS() == a.tls && c.OnSentinelPort() == a.sentinelPort
}

// NewSentinel returns a Sentinel that publishes to this node's subscribers. peerPorts returns
// the Sentinel ports of another node.
func NewSentinel(v *View, peerPorts func(id string) peerstatus.Ports, publish func(channel, payload string, to func(*core.Client) bool)) *Sentinel {
	s, name := &Sentinel{view: v, peerPorts: peerPorts, publish: publish}, v.Settings.MasterName
	for _, tls := range []bool{false, true} {
		s.audiences = append(s.audiences, audience{tls: tls, watcher: sentinel.NewWatcher(name)})
		if v.OwnSentinelPorts() != (peerstatus.Ports{}) {
			s.audiences = append(s.audiences, audience{tls: tls, sentinelPort: true, watcher: sentinel.NewPortWatcher(name)})
		}
	}
	return s
}

// Observe returns the topology after publishing what has changed since the last call.
func (s *Sentinel) Observe() ring.Topology {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.view.Build()
	if id := s.view.MasterGroup(); id != shards.First { // Sentinel looks at the first group
		t.Groups = []ring.GroupInfo{t.Group(shards.Registry), s.view.Raft.Info(id)}
		t.Groups[shards.First].ID = shards.First
	}
	for i, node := range t.Nodes {
		ports := s.portsOf(node.ID)
		t.Nodes[i].SentinelPort, t.Nodes[i].SentinelTLSPort = ports.Main, ports.TLS
	}
	for _, a := range s.audiences {
		for _, e := range a.watcher.Look(t.For(a.tls)) {
			s.publish(e.Channel, e.Payload, a.has)
		}
	}
	return t
}

func (s *Sentinel) portsOf(id string) peerstatus.Ports {
	if id == s.view.Raft.ID() {
		return s.view.OwnSentinelPorts()
	}
	return s.peerPorts(id)
}

// Topology is Observe after a short wait for an election.
func (s *Sentinel) Topology() ring.Topology { return afterElections(s.Observe, shards.First) }

// Run calls Observe until ctx ends.
func (s *Sentinel) Run(ctx context.Context, activity *wait.Activity) {
	activity.Every(ctx, sentinelInterval, func() { s.Observe() })
}
