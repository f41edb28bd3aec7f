package raftfsm

import (
	"cmp"
	"context"
	"maps"
	"slices"
)

// maxHandoverCopies is how many replicas of removed nodes one node receives at a time.
const maxHandoverCopies = 2

// liveMembers returns the members that have answered recently.
func (n *Node) liveMembers() []Member {
	return slices.DeleteFunc(n.Members(), func(m Member) bool { return n.Silent(m.ID) > replaceAfter })
}

// reassignRemoved gives the replicas of nodes that are being removed to other nodes, so
// that a removal does not depend on whoever plans the placement. The meta group's leader runs it.
func (n *Node) reassignRemoved() error {
	old, next := n.Placement(), n.Placement()
	for _, group := range slices.Sorted(maps.Keys(next.Replicas)) {
		ids := slices.DeleteFunc(slices.Clone(old.Replicas[group]), n.hasTombstone)
		for len(ids) < len(old.Replicas[group]) {
			id, found := n.substitute(next, ids)
			if !found {
				break
			}
			ids = append(ids, id)
		}
		busy := func(id string) bool {
			return group != MetaGroup && !old.assigns(group, id) && n.copiesTo(next, id) >= maxHandoverCopies
		}
		if len(ids) > 0 && !slices.ContainsFunc(ids, busy) {
			next.Replicas[group] = ids
		}
	}
	maps.DeleteFunc(next.Leaders, func(_ uint32, id string) bool { return n.hasTombstone(id) })
	if next.equal(old) {
		return nil
	}
	ctx, cancel := context.WithTimeout(n.ctx, changeTimeout)
	defer cancel()
	_, err := n.SetPlacement(ctx, old, next)
	return err
}

// copiesTo counts the data groups that p assigns to a node and in which it does not vote yet.
func (n *Node) copiesTo(p Placement, id string) (count int) {
	for _, r := range n.requiredRoutes()[1:] {
		if slices.Contains(p.Replicas[r.ID], id) && !hasVoter(r.Servers(), id) {
			count++
		}
	}
	return count
}

// substitute picks a live node to join the given ones: from the zone that they use least,
// and then with the fewest replicas.
func (n *Node) substitute(p Placement, with []string) (id string, found bool) {
	candidates := slices.DeleteFunc(n.liveMembers(), func(m Member) bool { return slices.Contains(with, m.ID) })
	if len(candidates) == 0 {
		return "", false
	}
	zones, load := map[string]int{}, map[string]int{}
	for _, id := range with {
		zones[n.Zone(id)]++
	}
	for _, ids := range p.Replicas {
		for _, id := range ids {
			load[id]++
		}
	}
	return slices.MinFunc(candidates, func(a, b Member) int {
		return cmp.Or(zones[n.Zone(a.ID)]-zones[n.Zone(b.ID)], load[a.ID]-load[b.ID])
	}).ID, true
}

// canHandOver reports whether id is the group's only voter and can copy it to another node.
func (r *Route) canHandOver(id string, voters []Member) bool {
	n := r.node
	if n.placement().Replicas[r.ID] == nil || len(voters) != 1 || voters[0].ID != id || !r.responds(voters[0]) {
		return false
	}
	return slices.ContainsFunc(without(n.liveMembers(), id), n.Route(MetaGroup).responds)
}

// awaitsHandover reports whether a node that is being removed is up and has not been
// replaced in the group yet.
func (g *Group) awaitsHandover(id string) bool {
	return !g.assignedVote(g.node.placement().Placement) && g.route.responds(g.node.knownNodes()[id])
}
