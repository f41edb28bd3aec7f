package raftfsm

import (
	"slices"

	"github.com/hashicorp/raft"
)

// reconcile makes at most one change toward the registry's members and placement.
func (g *Group) reconcile() (changed bool, err error) {
	n, term := g.node, g.ready.Load()
	if g.settled() {
		return false, nil
	}
	// A lagging registry would undo the changes of an earlier leader.
	if g.ID != MetaGroup && g.FeatureVersion() >= featureV2 && n.syncRegistry() != nil {
		return false, nil
	}
	if changed, err = g.updateAddress(); changed {
		return true, err
	}
	p := n.placement().Placement
	if changed, err = g.addReplica(p, term); changed {
		return true, err
	}
	return g.dropReplica(p)
}

// settled reports whether the configuration matches the local registry.
func (g *Group) settled() bool {
	p, current := g.node.placement(), g.servers()
	for _, m := range g.node.Members() {
		moved := slices.ContainsFunc(current, func(s Server) bool { return s.ID == m.ID && s.PeerAddr != m.PeerAddr })
		if moved || p.assigns(g.ID, m.ID) && !hasVoter(current, m.ID) || g.ID == MetaGroup && !hasServer(current, m.ID) {
			return false
		}
	}
	return len(g.surplus(p.Placement)) == 0
}

// surplus returns the servers to be removed or, in the meta group, demoted.
func (g *Group) surplus(p Placement) []Server {
	return slices.DeleteFunc(g.servers(), func(s Server) bool {
		return p.assigns(g.ID, s.ID) || g.ID == MetaGroup && !s.Voter
	})
}

// addReplica adds a learner, or promotes one that has caught up during this term.
func (g *Group) addReplica(p Placement, term uint64) (changed bool, err error) {
	current := g.servers()
	for _, m := range g.node.Members() {
		id, addr := raft.ServerID(m.ID), raft.ServerAddress(m.PeerAddr)
		switch assigned := p.assigns(g.ID, m.ID); {
		case !hasServer(current, m.ID):
			// With a placement, the node first has to create its replica.
			if g.ID == MetaGroup || assigned && (!g.node.placed.Load() || g.route.responds(m)) {
				return true, g.await(g.raft.AddNonvoter(id, addr, 0, changeTimeout))
			}
		case assigned && !hasVoter(current, m.ID) && g.caughtUp(m) && g.ready.Load() == term:
			return true, g.await(g.raft.AddVoter(id, addr, 0, changeTimeout))
		}
	}
	return false, nil
}

// dropReplica takes out one surplus server. A voter stays until its replacements vote and a
// majority of the others is up. The leader goes last, by transferring leadership.
func (g *Group) dropReplica(p Placement) (changed bool, err error) {
	n, replaced := g.node, g.assignedVote(p)
	for _, s := range g.surplus(p) {
		if s.ID == n.id || s.Voter && !replaced {
			continue
		}
		if err = g.route.checkQuorumWithout(s.ID, g.voters()); err != nil {
			continue
		}
		if g.ID == MetaGroup {
			return true, g.await(g.raft.DemoteVoter(raft.ServerID(s.ID), 0, changeTimeout))
		}
		return true, g.await(g.raft.RemoveServer(raft.ServerID(s.ID), 0, changeTimeout))
	}
	if err != nil || !replaced || p.assigns(g.ID, n.id) {
		return false, err
	}
	if next, ok := g.preferredLeader(); ok && g.canTakeOver(next) {
		return true, g.transfer(next)
	}
	return true, g.resign()
}

// assignedVote reports whether all nodes that p lists for the group vote and are to stay.
func (g *Group) assignedVote(p Placement) bool {
	current := g.servers()
	return !slices.ContainsFunc(p.Replicas[g.ID], func(id string) bool { return !hasVoter(current, id) || g.node.hasTombstone(id) })
}

// preferredLeader returns the voter that Placement.Leaders names, if it may lead.
func (g *Group) preferredLeader() (Member, bool) {
	p := g.node.placement()
	for _, m := range g.eligibleVoters() {
		if m.ID == p.Leaders[g.ID] && p.assigns(g.ID, m.ID) {
			return m, true
		}
	}
	return Member{}, false
}
