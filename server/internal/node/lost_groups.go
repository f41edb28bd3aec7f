package node

import (
	"slices"

	"coordd/raftfsm"
	"coordd/ring"
	"coordd/ring/placement"
)

// isLost reports whether a placed group has too few live voters to elect a leader, while this
// node is in touch with the rest of the cluster. Discovery must not keep clients from the
// other groups then.
func (n *Node) isLost(group int) bool {
	return n.lacksQuorum(group) && n.groupInfo(raftfsm.MetaGroup).LeaderID != ""
}

// lacksQuorum reports whether a placed group has no leader, and most of its voters are down.
func (n *Node) lacksQuorum(group int) bool {
	if !n.shards.Placed() {
		return false
	}
	g := n.groupInfo(group)
	if g.LeaderID != "" {
		return false
	}
	if len(g.Voters) == 0 { // it has had no leader since this node started
		g.Voters = n.raft.Placement().Replicas[uint32(group)]
	}
	all := len(g.Voters)
	live := slices.DeleteFunc(g.Voters, func(id string) bool { return n.liveness(id) != placement.Up })
	return all > 0 && len(live) <= all/2
}

// masterGroup is the group whose leader is the master for Sentinel and ROLE: the first
// that is not lost.
func (n *Node) masterGroup() int {
	if n.isLost(firstGroup) {
		for _, id := range n.groupsWithSlots() {
			if !n.isLost(id) {
				return id
			}
		}
	}
	return firstGroup
}

// withMasterGroup puts masterGroup in the place of the first group, where Sentinel looks.
func (n *Node) withMasterGroup(t ring.Topology) ring.Topology {
	if id := n.masterGroup(); id != firstGroup {
		t.Groups = []ring.GroupInfo{t.Group(raftfsm.MetaGroup), n.groupInfo(id)}
		t.Groups[firstGroup].ID = firstGroup
	}
	return t
}
