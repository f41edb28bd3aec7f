// Package placement decides which nodes hold and lead each Raft group. Plan is a pure
// function: the caller applies its result and calls it again until nothing changes.
package placement

import "slices"

// Health is whether a node can be counted on.
type Health int

// The states of a node.
const (
	Up   Health = iota
	Down        // expected back: it is not replaced, but gets no new replicas
	Dead        // replaced wherever another node is available
)

// Node is a member of the cluster.
type Node struct {
	ID      string
	Zone    string // nodes without one share a zone
	Health  Health
	Drained bool // it leads nothing, and gets new replicas only as a last resort
}

// Assignment is where a group should run.
type Assignment struct {
	Nodes     []string // nil means every node
	Preferred string   // the node that should lead, or "" for any
}

// Group is the state of a Raft group.
type Group struct {
	Assignment
	Voters []string // empty if unknown
	Leader string
	New    bool // it is about to be created
	Empty  bool // it has no data, so it is cheap to move
	Idle   bool // it has no slots and is to get none, so it is no load
}

// Cluster is the input of Plan.
type Cluster struct {
	Replicas int // per data group; 0 means every node
	Nodes    []Node
	Groups   []Group // by ID; for group 0, the registry, Plan chooses the voters
}

// Plan returns the next assignment of each group. In order of priority, it aims for enough
// live replicas, spread over zones, equal load, and the fewest copies. Whoever applies the
// result must promote a group's new nodes before removing its old ones.
func Plan(c Cluster) []Assignment {
	p := planner{Cluster: c, up: map[string]bool{}}
	for _, n := range c.Nodes {
		p.all = append(p.all, n.ID)
		p.up[n.ID] = n.Health == Up
	}
	next := p.throttle(p.targets())
	p.chooseLeaders(next)
	return next
}

type planner struct {
	Cluster
	all []string // node IDs
	up  map[string]bool
}

// expand resolves the nil of Assignment.Nodes.
func (p planner) expand(nodes []string) []string {
	if nodes == nil {
		return p.all
	}
	return nodes
}

func (p planner) countUp(nodes []string) (count int) {
	for _, id := range nodes {
		if p.up[id] {
			count++
		}
	}
	return count
}

func (p planner) hasQuorum(nodes []string) bool { return p.countUp(nodes) > len(nodes)/2 }

// stuck reports whether a group cannot change its configuration.
func (p planner) stuck(g Group) bool {
	return !g.New && !p.hasQuorum(g.Voters) && !p.handoverFailed(g)
}

// handoverFailed reports whether a working group is being copied from a removed node, which is not
// among Nodes, to one that is down.
func (p planner) handoverFailed(g Group) bool {
	hasRemovedVoter := len(minus(g.Voters, p.all)) > 0
	receivers := minus(g.Nodes, g.Voters)
	return g.Leader != "" && hasRemovedVoter && p.countUp(receivers) < len(receivers)
}

// isLoad reports whether a group counts toward the balance.
func (p planner) isLoad(id int) bool { return id != 0 && !p.Groups[id].Idle }

// minus returns the elements of a that are not in b.
func minus(a, b []string) []string {
	return slices.DeleteFunc(slices.Clone(a), func(id string) bool { return slices.Contains(b, id) })
}
