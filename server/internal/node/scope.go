package node

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"coordd/commands"
	"coordd/commands/admin"
	"coordd/ring"
)

// masterScope implements commands.Scope for one connection.
type masterScope struct {
	node  *Node
	tls   bool
	terms []uint64 // by group, when the connection opened; 0 if it had no leader
}

// scopeFor returns the scope of a new connection, or nil if it sees the whole cluster.
func (n *Node) scopeFor(localAddr string, tls bool) commands.Scope {
	s := &n.settings
	on := func(port int) bool { return port > 0 && strings.HasSuffix(localAddr, ":"+strconv.Itoa(port)) }
	if !on(s.ClusterPort) && !on(s.ClusterTLSPort) && (s.Redirect == "no" || n.groups == 1) {
		return nil
	}
	scope := &masterScope{node: n, tls: tls, terms: make([]uint64, n.groups)}
	for group := range scope.terms {
		if leader, term := n.leaderOf(group); leader != "" {
			scope.terms[group] = term
		}
	}
	return scope
}

// leaderOf takes a group counted from 0.
func (n *Node) leaderOf(group int) (id string, term uint64) {
	return n.raft.Group(uint32(group + 1)).Leader()
}

// leadership returns the groups that this node leads and those without a known leader.
func (n *Node) leadership() (led, leaderless commands.GroupSet) {
	for group := range n.groups {
		switch leader, _ := n.leaderOf(group); leader {
		case n.raft.ID():
			led |= 1 << group
		case "":
			leaderless |= 1 << group
		}
	}
	return led, leaderless
}

// Groups follows CLUSTER SLOTS, where a node stands in for unknown leaders, and one that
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

func (s *masterScope) Moved(group int) bool {
	_, term := s.node.leaderOf(group)
	return term != s.terms[group]
}

func (s *masterScope) Leader(group int) string { return s.node.remoteLeader(group, s.tls) }

// remoteLeader returns where Cluster clients reach the leader of a group (counted from 0),
// or "" if that is this node or unknown.
func (n *Node) remoteLeader(group int, tls bool) string {
	id, _ := n.leaderOf(group)
	if id == n.raft.ID() {
		return ""
	}
	leader, _ := n.withClusterPorts(n.currentTopology()).For(tls).Node(id)
	return leader.ClientAddr
}

// scopedView implements admin.ScopedView.
type scopedView struct{ *Node }

func (v scopedView) Status(tls bool) admin.Status {
	status, t := clusterView(v).Status(tls), v.withClusterPorts(v.currentTopology()).For(tls)
	isMaster := func(id string) bool {
		return slices.ContainsFunc(t.Groups[1:], func(g ring.GroupInfo) bool { return g.LeaderID == id })
	}
	first, _ := t.Node(t.Group(firstGroup).LeaderID)
	status.Leads, status.LeaderAddr = isMaster(t.Self), first.ClientAddr
	v.setReplicas(&status, slices.DeleteFunc(slices.Clone(t.Nodes), func(n ring.Node) bool { return isMaster(n.ID) }))
	return status
}

func (v scopedView) Keys(db int, groups commands.GroupSet) (keys, expires int) {
	for group, e := range v.engines[1:] {
		if groups.Has(group) {
			k, x := e.Keys(db)
			keys, expires = keys+k, expires+x
		}
	}
	return keys, expires
}
