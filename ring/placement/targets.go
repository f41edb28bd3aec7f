package placement

import "slices"

// Each cost outweighs any sum of the lower ones along a chain of moves.
const (
	costDataFactor = 4      // moving a group with data, relative to an empty one
	costMaster     = 1 << 8 // moving masterGroup off its leader
	costLoad       = 1 << 14
	costDrained    = 1 << 26
	costSameZone   = 1 << 36
	costNotUp      = 1 << 50
)

// masterGroup is the group whose leader Sentinel clients use as the master. They drop their
// connections when it changes, so the other groups are balanced around it.
const masterGroup = 1

// maxRegistryVoters keeps the registry's quorum small in a large cluster.
const maxRegistryVoters = 5

// targets returns the best nodes for each group, however many moves that takes.
func (p planner) targets() [][]string {
	if p.Replicas == 0 {
		return make([][]string, len(p.Groups))
	}
	demands := make([]demand, len(p.Groups))
	for id, g := range p.Groups {
		d := demand{count: p.Replicas, isLoad: p.isLoad(id), costs: map[string]int64{}}
		if id == 0 {
			d.count = p.registryVoters()
		}
		if p.stuck(g) {
			for _, node := range p.expand(g.Nodes) {
				d.costs[node] = 0
			}
			d.count = len(d.costs)
		} else {
			for _, n := range p.Nodes {
				if n.Health == Up || slices.Contains(g.Voters, n.ID) {
					d.costs[n.ID] = p.replicaCost(g, n, d.count)
				}
			}
			// A leader that is no longer assigned is already handing over.
			if id == masterGroup && p.up[g.Leader] && slices.Contains(p.expand(g.Nodes), g.Leader) {
				d.costs[g.Leader] -= costMaster
			}
		}
		demands[id] = d
	}
	targets := assign(p.Nodes, demands)
	// Membership changes need every group's quorum. On the registry's voters, an idle group
	// has one whenever the registry does.
	for id, g := range p.Groups {
		if g.Idle && !p.stuck(g) {
			targets[id] = targets[0]
		}
	}
	return targets
}

// registryVoters is three where five could not survive the loss of a zone and three can.
func (p planner) registryVoters() int {
	zones, usable := map[string]int{}, 0
	for _, n := range p.Nodes {
		if zones[n.Zone]++; zones[n.Zone] <= maxRegistryVoters/2 {
			usable++
		}
	}
	if len(zones) >= 3 && usable < maxRegistryVoters && p.Replicas < maxRegistryVoters {
		return 3
	}
	return maxRegistryVoters
}

// replicaCost is the cost of n being one of the count nodes of g.
func (p planner) replicaCost(g Group, n Node, count int) (cost int64) {
	nodes := p.expand(g.Nodes)
	assigned := !g.New && slices.Contains(nodes, n.ID)
	if !assigned {
		cost += 2
	}
	if !slices.Contains(g.Voters, n.ID) {
		cost++
	}
	if !g.Empty {
		cost *= costDataFactor
	}
	// A restart or a drain must move nothing, so they count only if a choice is due anyway.
	choosing := !assigned || len(nodes) > count
	switch {
	case n.Health == Dead, n.Health == Down && choosing:
		cost += costNotUp
	case n.Drained && (choosing || p.allDrained(nodes)):
		cost += costDrained
	}
	return cost
}

// allDrained reports whether a group on these nodes must move to get a leader.
func (p planner) allDrained(nodes []string) bool {
	return !slices.ContainsFunc(p.Nodes, func(n Node) bool { return !n.Drained && slices.Contains(nodes, n.ID) })
}

// chooseLeaders spreads leaders evenly with the fewest transfers.
func (p planner) chooseLeaders(next []Assignment) {
	var ids []int
	var demands []demand
	for id, g := range p.Groups {
		if !p.isLoad(id) {
			continue
		}
		costs := map[string]int64{}
		for _, n := range p.Nodes {
			switch {
			case n.Health != Up || n.Drained || !slices.Contains(p.expand(next[id].Nodes), n.ID):
			case n.ID == g.Preferred:
				costs[n.ID] = 0
			case n.ID == g.Leader:
				costs[n.ID] = 1
			default:
				costs[n.ID] = 2
			}
		}
		if _, stays := costs[g.Leader]; stays && id == masterGroup {
			costs = map[string]int64{g.Leader: 0}
		}
		ids, demands = append(ids, id), append(demands, demand{count: 1, isLoad: true, costs: costs})
	}
	for i, chosen := range assign(p.Nodes, demands) {
		if ids[i] != masterGroup && len(chosen) > 0 {
			next[ids[i]].Preferred = chosen[0]
		}
	}
}
