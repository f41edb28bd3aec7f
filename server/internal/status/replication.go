package status

import (
	"fmt"
	"slices"
	"time"

	"coordd/frontend/admin"
	"coordd/raftfsm"
	"coordd/ring"
	"coordd/server/internal/shards"
)

// Status implements admin.Cluster.
func (r *Reporter) Status(tls bool) admin.Status {
	t, self, master := r.Topology.Current().For(tls), r.Raft.ID(), r.Topology.MasterGroup()
	first := r.groupStatus(master)
	leader := r.Topology.ClientLeader(master)
	leading, _ := t.Node(leader)
	out := admin.Status{
		Leads: first.Role == "leader" || leader == self, HasLeader: leader != "",
		LeaderAddr: leading.ClientAddr, StandInAddr: standInAddr(t, master),
		Offset: r.NodeOffset(self), Received: first.LastLog,
		Ineligible: first.Role == "nonvoter" || first.Role == noReplica || r.Raft.IsDrained(self),
		LeaderLink: admin.Link{Idle: min(time.Since(first.LastContact), time.Since(r.Started)), Syncing: first.Installing},
	}
	if master != shards.First { // offsets are always of that group
		out.Received = r.groupStatus(shards.First).LastLog
	}
	r.setReplicas(&out, master, t.Nodes)
	return out
}

// RaftStatus implements admin.Cluster.
func (r *Reporter) RaftStatus(tls bool) admin.RaftStatus {
	addrs := map[string]string{}
	for _, member := range r.Topology.Current().For(tls).Nodes {
		addrs[member.ID] = member.ClientAddr
	}
	out := admin.RaftStatus{NodeID: r.Raft.ID(), Registry: groupRow(r.Raft.Local(shards.Registry).Status(), addrs)}
	for id := shards.First; id <= r.Raft.Map().Ring.Groups(); id++ {
		out.Groups = append(out.Groups, groupRow(r.groupStatus(id), addrs))
	}
	return out
}

// standInAddr returns the address of the other node that discovery names while a group has no
// known leader, or "".
func standInAddr(t ring.Topology, group int) string {
	if n, known := t.Leader(group); !known && n.ID != t.Self {
		return n.ClientAddr
	}
	return ""
}

// noReplica is a node's role in a group that it does not host.
const noReplica = "none"

// groupStatus has no log indexes for a group without a local replica.
func (r *Reporter) groupStatus(id int) raftfsm.Status {
	if g := r.Raft.Local(id); g != nil {
		return g.Status()
	}
	route := r.Raft.Route(id)
	s := raftfsm.Status{Group: uint32(id), Role: noReplica, Servers: route.Servers()}
	if s.Leader, s.Term = route.Leader(); s.Leader != "" {
		s.LastContact = time.Now().Add(-r.Raft.Silent(s.Leader))
	}
	return s
}

// setReplicas lists those of nodes that are up and follow this node in a group.
func (r *Reporter) setReplicas(status *admin.Status, group int, nodes []ring.Node) {
	status.Replicas, status.Links = nil, map[string]admin.Link{}
	g := r.Raft.Local(group)
	if g == nil {
		return
	}
	for _, f := range g.Followers() {
		node, listed := ring.Topology{Nodes: nodes}.Node(f.ID)
		if !listed || node.Down() {
			continue
		}
		link := admin.Link{Idle: node.Silent, Syncing: f.Installing}
		if !f.LastReply.IsZero() {
			link.Idle = time.Since(f.LastReply)
		}
		// A follower stores entries before the leader applies them, but tools subtract
		// its offset from the leader's.
		status.Replicas = append(status.Replicas, admin.Replica{Addr: node.ClientAddr, Offset: min(r.NodeOffset(f.ID), status.Offset)})
		status.Links[node.ClientAddr] = link
	}
}

func groupRow(s raftfsm.Status, addrs map[string]string) admin.GroupStatus {
	row := admin.GroupStatus{
		ID: int(s.Group), Role: s.Role, Term: s.Term, Leader: s.Leader, LeaderAddr: addrs[s.Leader],
		Applied: s.Applied, Commit: s.Commit, FirstLog: s.FirstLog, LastLog: s.LastLog, Snapshot: s.Snapshot,
		LogTime: s.LogTime, StateHash: fmt.Sprintf("%016x", s.ChainHash),
	}
	for _, member := range s.Servers {
		if member.Voter {
			row.Voters = append(row.Voters, member.ID)
		} else {
			row.NonVoters = append(row.NonVoters, member.ID)
		}
	}
	return row
}

// NodeOffset is the replication offset of any node, as far as this one knows. A node that
// is not meant to hold the first group reads from its leader, and so has that offset.
func (r *Reporter) NodeOffset(id string) uint64 {
	first := r.Raft.Route(shards.First)
	if leader, _ := first.Leader(); id == leader || r.Rebalancer.Replicas() > 0 && !r.Raft.Info(shards.First).IsVoter(id) {
		return max(first.KnownIndex(leader), first.KnownIndex(r.Raft.ID())) // the leader has all that this node has applied
	}
	return first.KnownIndex(id)
}

// Scoped is the Reporter for connections on the cluster port.
type Scoped struct{ *Reporter }

// Status implements admin.ScopedView.
func (s Scoped) Status(tls bool) admin.Status {
	out, t := s.Reporter.Status(tls), s.Topology.WithClusterPorts(s.Topology.Current()).For(tls)
	own := s.shardOf(t, t.Self)
	master, _ := t.Node(t.Group(own).LeaderID)
	out.Leads, out.LeaderAddr, out.StandInAddr = master.ID == t.Self, master.ClientAddr, standInAddr(t, own)
	out.HasLeader = t.Group(own).LeaderID != ""
	s.setReplicas(&out, own, slices.DeleteFunc(slices.Clone(t.Nodes), func(n ring.Node) bool { return t.Group(s.shardOf(t, n.ID)).LeaderID != t.Self }))
	return out
}

// shardOf returns the group under which CLUSTER NODES lists a node: the first that it leads,
// or else holds.
func (r *Reporter) shardOf(t ring.Topology, id string) (shard int) {
	for _, group := range r.Topology.GroupsWithSlots() {
		if g := t.Group(group); g.LeaderID == id {
			return g.ID
		} else if shard == 0 && g.IsVoter(id) {
			shard = g.ID
		}
	}
	return max(shard, shards.First)
}
