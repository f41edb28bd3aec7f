package membership

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/registry"
)

const (
	// MaxGroups is the highest ID of a data group.
	MaxGroups = 1024
	// maxHandoverCopies is how many replicas of removed nodes one node receives at a time.
	maxHandoverCopies = 2
)

// Placer changes the placement of replicas.
type Placer struct{ *View }

// Set implements raftfsm.Node.SetPlacement.
func (p Placer) Set(ctx context.Context, old, next registry.Placement) (bool, error) {
	if err := p.Registry.Sync(ctx); err != nil {
		return false, err
	}
	current := p.Registry.Placement()
	if !current.Equal(old) {
		return false, nil
	}
	if err := p.check(old, next); err != nil {
		return false, err
	}
	record := &registry.Record{Placement: next, Founders: map[uint32][]cluster.Member{}}
	maps.Copy(record.Founders, current.Founders)
	for id := uint32(old.Groups + 1); id <= uint32(next.Groups); id++ {
		voters := slices.DeleteFunc(p.liveMembers(), func(m cluster.Member) bool { return !record.Assigns(id, m.ID) })
		if len(voters) == 0 {
			voters = []cluster.Member{p.Self}
		}
		record.Founders[id] = voters
	}
	return p.Registry.SwapPlacement(ctx, current, record)
}

func (p Placer) check(old, next registry.Placement) error {
	if next.Groups < old.Groups || next.Groups > MaxGroups {
		return fmt.Errorf("placement: the number of groups must be between %d and %d, got %d", old.Groups, MaxGroups, next.Groups)
	}
	known := p.Groups.Nodes()
	for group, ids := range next.Replicas {
		if group > uint32(next.Groups) {
			return fmt.Errorf("placement: there is no group %d", group)
		}
		if len(ids) == 0 {
			return fmt.Errorf("placement: group %d has no replicas", group)
		}
		for i, id := range ids {
			if _, ok := known[id]; !ok && !p.Registry.IsRemoved(id) {
				return fmt.Errorf("placement: group %d: %w %s", group, ErrUnknownNode, id)
			}
			if slices.Contains(ids[:i], id) {
				return fmt.Errorf("placement: group %d lists node %s twice", group, id)
			}
		}
	}
	return nil
}

// reassignRemoved gives the replicas of nodes that are being removed to other nodes, so that a
// removal does not depend on the application's planner. The meta group's leader runs it.
func (p Placer) reassignRemoved() error {
	old := p.Registry.Placement()
	next := old.Copy()
	for _, group := range slices.Sorted(maps.Keys(next.Replicas)) {
		ids := slices.DeleteFunc(slices.Clone(old.Replicas[group]), p.Registry.IsRemoved)
		for len(ids) < len(old.Replicas[group]) {
			id, found := p.substitute(next, ids)
			if !found {
				break
			}
			ids = append(ids, id)
		}
		busy := func(id string) bool {
			return group != meta && !old.Assigns(group, id) && p.copiesTo(next, id) >= maxHandoverCopies
		}
		if len(ids) > 0 && !slices.ContainsFunc(ids, busy) {
			next.Replicas[group] = ids
		}
	}
	maps.DeleteFunc(next.Leaders, func(_ uint32, id string) bool { return p.Registry.IsRemoved(id) })
	if old.Equal(next) {
		return nil
	}
	ctx, cancel := context.WithTimeout(p.Context, cluster.ChangeTimeout)
	defer cancel()
	_, err := p.Set(ctx, old.Placement, next)
	return err
}

// copiesTo counts the data groups that are assigned to a node and in which it does not vote yet.
func (p Placer) copiesTo(placement registry.Placement, id string) (count int) {
	for _, group := range p.Groups.Required()[1:] {
		if slices.Contains(placement.Replicas[group], id) && !cluster.HasVoter(p.Groups.Servers(group), id) {
			count++
		}
	}
	return count
}

// substitute picks a live node to join the given ones: from the zone that they use least,
// and then with the fewest replicas.
func (p Placer) substitute(placement registry.Placement, with []string) (id string, found bool) {
	candidates := slices.DeleteFunc(p.liveMembers(), func(m cluster.Member) bool { return slices.Contains(with, m.ID) })
	if len(candidates) == 0 {
		return "", false
	}
	zones, load := map[string]int{}, map[string]int{}
	for _, id := range with {
		zones[p.Registry.Zone(id)]++
	}
	for _, ids := range placement.Replicas {
		for _, id := range ids {
			load[id]++
		}
	}
	return slices.MinFunc(candidates, func(a, b cluster.Member) int {
		return cmp.Or(zones[p.Registry.Zone(a.ID)]-zones[p.Registry.Zone(b.ID)], load[a.ID]-load[b.ID])
	}).ID, true
}
