package placement

import "slices"

// Limits on concurrent copies, each of which may send a whole snapshot.
const (
	maxCopiesPerNode = 2 // that it receives
	maxCopyingGroups = 8
)

// throttle assigns as many groups to their targets as is safe and within the limits,
// beginning with those that have the fewest live voters.
func (p planner) throttle(targets [][]string) []Assignment {
	next, order := make([]Assignment, len(p.Groups)), make([]int, len(p.Groups))
	running := copies{byNode: map[string]int{}}
	for id, g := range p.Groups {
		next[id].Nodes, order[id] = g.Nodes, id
		running.add(p.receivers(g, g.Nodes), 1)
	}
	slices.SortStableFunc(order, func(a, b int) int { return p.countUp(p.Groups[a].Voters) - p.countUp(p.Groups[b].Voters) })
	for _, id := range order {
		g, target := p.Groups[id], targets[id]
		if !p.safe(g, target) {
			continue
		}
		before, after := p.receivers(g, g.Nodes), p.receivers(g, target)
		if running.allow(before, after) {
			running.add(before, -1)
			running.add(after, 1)
			next[id].Nodes = target
		}
	}
	return next
}

// safe reports whether a group may move to target now. It gives up no live voter while it
// keeps one that is down.
func (p planner) safe(g Group, target []string) bool {
	if p.stuck(g) {
		return false
	}
	if p.countUp(target) == len(target) { // also for nil, which only adds nodes
		return true
	}
	dropped := minus(p.expand(g.Nodes), target)
	return p.hasQuorum(target) && !slices.ContainsFunc(dropped, func(id string) bool { return p.up[id] && slices.Contains(g.Voters, id) })
}

// receivers returns those of nodes to which the group has to be copied and can be.
func (p planner) receivers(g Group, nodes []string) []string {
	if g.New || p.stuck(g) {
		return nil
	}
	return slices.DeleteFunc(minus(p.expand(nodes), g.Voters), func(id string) bool { return !p.up[id] })
}

// copies counts the copies under way.
type copies struct {
	groups int
	byNode map[string]int
}

func (c *copies) add(receivers []string, delta int) {
	for _, id := range receivers {
		c.byNode[id] += delta
	}
	if len(receivers) > 0 {
		c.groups += delta
	}
}

// allow reports whether a group's receivers may change from before to after.
func (c *copies) allow(before, after []string) bool {
	if len(before) == 0 && len(after) > 0 && c.groups >= maxCopyingGroups {
		return false
	}
	return !slices.ContainsFunc(minus(after, before), func(id string) bool { return c.byNode[id] >= maxCopiesPerNode })
}
