package node

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"coordd/commands"
	"coordd/commands/admin"
	"coordd/ring"
	"coordd/server/internal/settings"
	"coordd/server/internal/shards"
)

// masterScope implements commands.Scope for one connection.
type masterScope struct {
	node  *Node
	tls   bool
	epoch uint64   // of the slot map when the connection opened
	terms []uint64 // by group, when the connection opened; 0 if it had no leader
}

// scopeFor returns the scope of a new connection, or nil if it sees the whole cluster.
func (n *Node) scopeFor(localAddr string, tls bool) commands.Scope {
	s, m := &n.settings, n.shards.Map()
	on := func(port int) bool { return port > 0 && strings.HasSuffix(localAddr, ":"+strconv.Itoa(port)) }
	if !on(s.ClusterPort) && !on(s.ClusterTLSPort) && (s.Redirect == "no" || m.Ring.Groups() == 1) {
		return nil
	}
	scope := &masterScope{node: n, tls: tls, epoch: m.Epoch, terms: make([]uint64, m.Groups)}
	for group := range scope.terms {
		if leader, term := n.leaderOf(group); leader != "" {
			scope.terms[group] = term
		}
	}
	return scope
}

// standaloneClients returns the test for connections that see a Redis without cluster support,
// or nil if there are none.
func standaloneClients(s *settings.Settings) func(*commands.Client) bool {
	if !s.Standalone() {
		return nil
	}
	return func(c *commands.Client) bool {
		name := c.State().Name
		return c.Scope() == nil && name != commands.ToolClientName && name != commands.ImportClientName
	}
}

// leaderOf takes a group counted from 0.
func (n *Node) leaderOf(group int) (id string, term uint64) {
	return n.raft.Route(uint32(group + 1)).Leader()
}

// slotOwners caches shards.Active.
type slotOwners struct {
	ring   ring.Ring
	groups []int
}

func (n *Node) groupsWithSlots() []int {
	m, owners := n.shards.Map(), n.topology.owners.Load()
	if owners == nil || owners.ring != m.Ring {
		owners = &slotOwners{m.Ring, shards.Active(m)}
		n.topology.owners.Store(owners)
	}
	return owners.groups
}

// leadership returns the groups with slots that this node leads, and those without a known leader.
func (n *Node) leadership() (led, leaderless commands.GroupSet) {
	for _, id := range n.groupsWithSlots() {
		group := id - 1
		switch leader, _ := n.leaderOf(group); leader {
		case n.raft.ID():
			led |= 1 << group
		case "":
			leaderless |= 1 << group
		}
	}
	return led, leaderless
}

// Groups follows CLUSTER SLOTS, where any node may stand in for unknown leaders, and one that
// leads nothing is a replica for all slots.
func (s *masterScope) Groups() commands.GroupSet {
	led, leaderless := s.node.leadership()
	if led == 0 {
		return commands.AllGroups
	}
	return led | leaderless
}

func (s *masterScope) AwaitLeaders() {
	const poll = 5 * time.Millisecond
	n := s.node
	limit := min(2*(n.settings.HeartbeatTimeout+n.settings.ElectionTimeout), n.settings.RequestTimeout)
	for start := time.Now(); time.Since(start) < limit && n.running.Err() == nil; time.Sleep(poll) {
		if _, leaderless := n.leadership(); leaderless == 0 {
			return
		}
	}
}

// Moved is also true once slots have moved, which outdates a client's topology as an election does.
func (s *masterScope) Moved(group int) bool {
	if group >= len(s.terms) || s.node.shards.Map().Epoch != s.epoch {
		return true
	}
	leader, term := s.node.leaderOf(group)
	return leader == "" || term != s.terms[group] // the term stays on a node that is cut off
}

func (s *masterScope) Leader(group int) string { return s.node.remoteLeader(group, s.tls) }

// remoteLeader returns where Cluster clients reach the leader of a group (counted from 0),
// or its stand-in if this node is cut off. It is "" if this node leads or waits for an election.
func (n *Node) remoteLeader(group int, tls bool) string {
	id, _ := n.leaderOf(group)
	if id == n.raft.ID() {
		return ""
	}
	// Nodes learn of a slot's new owner at different times, and would redirect to each other.
	if plan, running := n.runningReshard(); running && plan.Move.From == group+1 {
		return ""
	}
	t := n.withClusterPorts(n.currentTopology()).For(tls)
	leader, _ := t.Node(id)
	if id == "" && t.CutOff(group+1) {
		leader, _ = t.Leader(group + 1)
	}
	return leader.ClientAddr
}

// scopedView implements admin.ScopedView.
type scopedView struct{ *Node }

func (v scopedView) Status(tls bool) admin.Status {
	status, t := clusterView(v).Status(tls), v.withClusterPorts(v.currentTopology()).For(tls)
	own := v.shardOf(t, t.Self)
	master, _ := t.Node(t.Group(own).LeaderID)
	status.Leads, status.LeaderAddr, status.StandInAddr = master.ID == t.Self, master.ClientAddr, standInAddr(t, own)
	v.setReplicas(&status, own, slices.DeleteFunc(slices.Clone(t.Nodes), func(n ring.Node) bool { return t.Group(v.shardOf(t, n.ID)).LeaderID != t.Self }))
	return status
}

// shardOf returns the group under which CLUSTER NODES lists a node: the first that it leads,
// or else holds.
func (n *Node) shardOf(t ring.Topology, id string) (shard int) {
	for _, group := range n.groupsWithSlots() {
		if g := t.Group(group); g.LeaderID == id {
			return g.ID
		} else if shard == 0 && g.IsVoter(id) {
			shard = g.ID
		}
	}
	return max(shard, firstGroup)
}
