package node

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"os"
	"time"

	"coordd/commands/admin"
	"coordd/raftfsm"
)

// clusterView adapts the Raft status for INFO and ROLE.
type clusterView struct{ *Node }

// Status implements admin.Cluster.
func (v clusterView) Status(tls bool) admin.Status {
	if v.raft == nil {
		return admin.Status{}
	}
	addrs, answers := map[string]string{}, map[string]bool{}
	for _, member := range v.currentTopology().For(tls).Nodes {
		addrs[member.ID], answers[member.ID] = member.ClientAddr, !member.Down()
	}
	out := admin.Status{NodeID: v.raft.ID()}
	for id := 1; id <= v.raft.Groups(); id++ {
		out.Groups = append(out.Groups, groupRow(v.raft.Group(uint32(id)).Status(), addrs))
	}
	first := v.raft.Group(1).Status()
	out.Leads = first.Role == "leader"
	out.LeaderAddr = addrs[first.Leader]
	out.Offset = first.Applied
	for _, s := range first.Servers {
		if s.Voter {
			out.Voters++
		}
		if s.ID != first.Leader && answers[s.ID] {
			out.Replicas = append(out.Replicas, admin.Replica{Addr: addrs[s.ID], Offset: first.Commit})
		}
	}
	return out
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
	for id := 1; id <= n.raft.Groups(); id++ {
		if ms := n.raft.Group(uint32(id)).Status().Snapped; ms > info.LastSnapshot.UnixMilli() {
			info.LastSnapshot = time.UnixMilli(ms)
		}
	}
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
