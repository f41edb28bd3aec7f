package node

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"os"
	"time"

	"coordd/commands/admin"
	"coordd/raftfsm"
	"coordd/ring"
)

// clusterView adapts the Raft status for INFO and ROLE.
type clusterView struct{ *Node }

// Status implements admin.Cluster.
func (v clusterView) Status(tls bool) admin.Status {
	if v.raft == nil {
		return admin.Status{}
	}
	t, addrs := v.currentTopology().For(tls), map[string]string{}
	for _, member := range t.Nodes {
		addrs[member.ID] = member.ClientAddr
	}
	out := admin.Status{NodeID: v.raft.ID(), Registry: groupRow(v.raft.Group(raftfsm.MetaGroup).Status(), addrs)}
	for id := 1; id <= v.shards.Map().Ring.Groups(); id++ {
		out.Groups = append(out.Groups, groupRow(v.groupStatus(uint32(id)), addrs))
	}
	master := v.masterGroup()
	first := v.groupStatus(uint32(master))
	out.Leads = first.Role == "leader"
	out.LeaderAddr, out.StandInAddr = addrs[first.Leader], standInAddr(t, master)
	out.Offset = v.nodeOffset(out.NodeID)
	for _, s := range first.Servers {
		if s.Voter {
			out.Voters++
		}
	}
	out.Ineligible = first.Role == "nonvoter" || first.Role == noReplica || v.raft.IsDrained(out.NodeID)
	out.LeaderLink = admin.Link{Idle: min(time.Since(first.LastContact), time.Since(v.started)), Syncing: first.Installing}
	v.setReplicas(&out, master, t.Nodes)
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
func (n *Node) groupStatus(id uint32) raftfsm.Status {
	if g := n.raft.Group(id); g != nil {
		return g.Status()
	}
	route := n.raft.Route(id)
	s := raftfsm.Status{Group: id, Role: noReplica, Servers: route.Servers()}
	if s.Leader, s.Term = route.Leader(); s.Leader != "" {
		s.LastContact = time.Now().Add(-n.raft.Silent(s.Leader))
	}
	return s
}

// setReplicas lists those of nodes that are up and follow this node in a group.
func (n *Node) setReplicas(status *admin.Status, group int, nodes []ring.Node) {
	status.Replicas, status.Links = nil, map[string]admin.Link{}
	g := n.raft.Group(uint32(group))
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
		status.Replicas = append(status.Replicas, admin.Replica{Addr: node.ClientAddr, Offset: min(n.nodeOffset(f.ID), status.Offset)})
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

// nodeInfo is what INFO shows of this process.
func (n *Node) nodeInfo() admin.Node {
	executable, _ := os.Executable() // empty if unknown
	info := n.countersSinceReset()
	info.Version, info.RunID, info.Started, info.Port = Version, n.runID, n.started, n.settings.MainPort()
	info.Executable, info.ConfigFile = executable, n.settings.Config
	info.Ready, info.MaxClients, info.Blocked = true, int(n.live.Int("maxclients")), n.blocker.Blocked()+n.pauses.Waiting()
	info.FeatureVersion = n.raft.FeatureVersion()
	info.MaxMemoryPolicy = n.live.Get(policySetting)
	info.MaxMemory = uint64(n.live.Int("maxmemory"))
	for r := range n.hosted() {
		s := r.Raft.Status()
		if s.Snapped > info.LastSnapshot.UnixMilli() {
			info.LastSnapshot = time.UnixMilli(s.Snapped)
		}
		info.Ready = info.Ready && !r.Raft.Replaying()
		info.UnsavedEntries += s.Applied - min(s.Snapshot, s.Applied)
		info.Snapshotting = info.Snapshotting || s.Snapshotting
		info.SnapshotFailed = info.SnapshotFailed || s.SnapshotFailed
	}
	backups := n.BackupStats()
	info.Backups = admin.Backups{LastSuccess: backups.LastSuccess, LastFailed: backups.LastFailed, Completed: backups.Completed, Failed: backups.Failed}
	heard, tracked := n.hub.Stats(), n.tracker.Stats()
	info.Audience = admin.Audience{
		Channels: heard.Channels, Patterns: heard.Patterns, ShardChannels: heard.Shards,
		Tracking: tracked.Clients, TrackedKeys: tracked.Keys, TrackedItems: tracked.Items, TrackedPrefixes: tracked.Prefixes,
	}
	return info
}

// newRunID is Redis's run_id: 40 hexadecimal digits, new at each start.
func newRunID() string {
	var b [20]byte
	_, _ = rand.Read(b[:]) // never fails
	return hex.EncodeToString(b[:])
}
