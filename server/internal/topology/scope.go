package topology

import (
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/internal/wait"
	"coordd/server/internal/settings"
	"coordd/server/internal/shards"
)

// masterScope implements core.Scope for a connection on the cluster port. It limits
// keyspace-wide commands and notifications to the groups that the node leads.
type masterScope struct {
	view  *View
	tls   bool
	epoch uint64   // of the slot map when the connection opened
	terms []uint64 // by group index, when the connection opened; 0 if it had no leader
}

// ScopeFor returns the scope of a new connection, or nil if it sees the whole cluster.
func (v *View) ScopeFor(localAddr string, tls bool) core.Scope {
	s, m := v.Settings, v.Raft.Map()
	if !s.IsClusterPort(localAddr) && (s.Redirect == "no" || m.Ring.Groups() == 1) {
		return nil
	}
	scope := &masterScope{view: v, tls: tls, epoch: m.Epoch, terms: make([]uint64, m.Groups)}
	for id, seen := range shards.ByID(scope.terms) {
		if leader, term := v.Raft.Leader(id); leader != "" {
			*seen = term
		}
	}
	return scope
}

// StandaloneClients returns the test for connections that see a Redis without cluster support,
// or nil if there are none.
func StandaloneClients(s *settings.Settings) func(*core.Client) bool {
	if !s.Standalone() {
		return nil
	}
	return func(c *core.Client) bool {
		name := c.State().Name
		return c.Scope() == nil && name != commands.ToolClientName && name != commands.ImportClientName
	}
}

// leadership returns the groups with slots that this node leads, and those without a known leader.
func (v *View) leadership() (led, leaderless shards.Set) {
	for _, id := range v.GroupsWithSlots() {
		switch v.ClientLeader(id) {
		case v.Raft.ID():
			led.Add(id)
		case "":
			leaderless.Add(id)
		}
	}
	return led, leaderless
}

// Groups follows CLUSTER SLOTS, where any node may stand in for unknown leaders, and one that
// leads nothing is a replica for all slots.
func (s *masterScope) Groups() core.GroupSet {
	led, leaderless := s.view.leadership()
	if led == 0 {
		return core.AllGroups
	}
	return core.GroupSet(led | leaderless)
}

func (s *masterScope) AwaitLeaders() {
	conf := s.view.Settings
	elected := func() bool { _, leaderless := s.view.leadership(); return leaderless == 0 }
	if !elected() {
		wait.Until(s.view.Running, min(2*(conf.HeartbeatTimeout+conf.ElectionTimeout), conf.RequestTimeout), 5*time.Millisecond, elected)
	}
}

// Moved is also true once slots have moved, which outdates a client's topology as an election does.
func (s *masterScope) Moved(index int) bool {
	if index >= len(s.terms) || s.view.Raft.Map().Epoch != s.epoch {
		return true
	}
	leader, term := s.view.Raft.Leader(shards.ID(index))
	return leader == "" || term != s.terms[index] // the term stays on a node that is cut off
}

func (s *masterScope) Leader(index int) string { return s.view.remoteLeader(shards.ID(index), s.tls) }

// Redirect returns the MOVED target for a slot, or "" if this node serves it.
func (v *View) Redirect(slot uint16, tls bool) string {
	return v.remoteLeader(v.Raft.Map().Ring.Owner(slot), tls)
}

// remoteLeader returns where Cluster clients reach the leader of a group, or its stand-in if
// this node is cut off. It is "" if this node leads or waits for an election.
func (v *View) remoteLeader(group int, tls bool) string {
	id := v.ClientLeader(group)
	if id == v.Raft.ID() {
		return ""
	}
	// Nodes learn of a slot's new owner at different times, and would redirect to each other.
	if plan := v.Reshard(); plan.Running() && plan.Move.From == group {
		return ""
	}
	t := v.WithClusterPorts(v.Current()).For(tls)
	leader, _ := t.Node(id)
	if id == "" && t.CutOff(group) {
		leader, _ = t.Leader(group)
	}
	return leader.ClientAddr
}
