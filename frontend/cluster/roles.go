package cluster

import (
	"cmp"
	"crypto/sha1"
	"encoding/hex"
	"fmt"
	"slices"

	"coordd/commands/core"
	"coordd/ring"
)

// roles is a topology in the terms of Redis Cluster, where a node is either a
// master with slots or a replica of one.
type roles struct {
	ring.Topology
	actual  ring.Topology           // with the real leaders
	full    bool                    // every node holds every group, or is about to
	slots   map[string][]ring.Range // by master; neighbouring ranges are joined
	shard   map[string]int          // by master: the first of the groups that it leads
	masters []string                // by group; "" if it has no slots
}

// rolesFor is the cluster with the addresses that a client should be told.
func (c *cluster) rolesFor(client *core.Client) roles {
	return rolesIn(c.Topology(client.TLS()).ReachedAt(client.LocalAddr()).For(client.TLS()), c.fullyReplicated())
}

func rolesIn(t ring.Topology, full bool) roles {
	r := roles{Topology: t.WithSoleMaster(), actual: t, full: full, slots: map[string][]ring.Range{}, shard: map[string]int{}}
	leaders := make([]string, r.Ring.Groups()+1)
	for g := 1; g < len(leaders); g++ {
		leader, _ := r.Leader(g)
		leaders[g] = leader.ID
	}
	r.masters = make([]string, len(leaders))
	for _, x := range r.Ring.Ranges() {
		id := leaders[x.Group]
		r.masters[x.Group], r.shard[id] = id, min(cmp.Or(r.shard[id], x.Group), x.Group)
		its := r.slots[id]
		if last := len(its) - 1; last >= 0 && its[last].To+1 == x.From {
			its[last].To = x.To
			continue
		}
		r.slots[id] = append(its, x)
	}
	return r
}

// isMaster tells whether a node leads any group.
func (r roles) isMaster(id string) bool { return r.shard[id] != 0 }

// leadsBesides reports whether a node leads a data group other than group.
func (r roles) leadsBesides(id string, group int) bool {
	return slices.ContainsFunc(r.Groups, func(g ring.GroupInfo) bool { return g.ID != 0 && g.ID != group && g.LeaderID == id })
}

// masterOf is the id of the master that a node belongs to: its own, or that of the first
// group that it holds, or that of the first group.
func (r roles) masterOf(id string) string {
	if r.isMaster(id) {
		return id
	}
	for group, master := range r.masters {
		if master != "" && (r.full || r.Group(group).IsVoter(id)) {
			return master
		}
	}
	return cmp.Or(r.masters...)
}

// replicasOf are the nodes that lead nothing and belong to a master.
func (r roles) replicasOf(id string) []ring.Node {
	var replicas []ring.Node
	for _, n := range r.Nodes {
		if n.ID != id && r.masterOf(n.ID) == id {
			replicas = append(replicas, n)
		}
	}
	return replicas
}

// shardID is the id of the shard that a node belongs to, in the form of Redis's
// ids. It stays with the group when the leader changes.
func (r roles) shardID(id string) string {
	sum := sha1.Sum(fmt.Appendf(nil, "group %d", r.shard[r.masterOf(id)]))
	return hex.EncodeToString(sum[:])
}
