package routing

import (
	"cmp"
	"math/bits"
	"sync/atomic"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/frontend/shard"
	"coordd/ring"
)

// Node is the routing state that all connections share. It is safe for concurrent use.
type Node struct {
	Cluster   shard.Cluster
	HasLeader func(group int) bool
	Timeout   time.Duration // of a request

	layout       atomic.Pointer[Layout]
	lastFallback atomic.Pointer[time.Time] // see Available
	grants       atomic.Uint64             // see granting
}

// Current returns the layout of the newest map that this node knows.
func (n *Node) Current() *Layout {
	m, l := n.Cluster.Map(), n.layout.Load()
	if l == nil || l.Map != m {
		l = newLayout(m)
		n.layout.Store(l)
	}
	return l
}

// WithLeader returns those of groups that have a leader. All of them must exist.
func (n *Node) WithLeader(groups core.GroupSet) core.GroupSet {
	for rest := groups; rest != 0; rest &= rest - 1 {
		if g := Lowest(rest); !n.HasLeader(g) {
			groups &^= 1 << g
		}
	}
	return groups
}

// Available returns the lowest of groups, or another if that one stays without a leader. It
// waits out an election, because only the usual group has the scripts that EVAL has cached.
func (n *Node) Available(groups core.GroupSet) int {
	const poll = 5 * time.Millisecond
	usual := Lowest(groups)
	if n.HasLeader(usual) {
		return usual
	}
	others := n.WithLeader(groups)
	if others == 0 {
		return usual
	}
	grace := min(ring.DownAfter, n.Timeout/2)
	if last := n.lastFallback.Load(); last == nil || time.Since(*last) > grace {
		for start := time.Now(); time.Since(start) < grace; time.Sleep(poll) {
			if n.HasLeader(usual) {
				return usual
			}
		}
	}
	n.lastFallback.Store(new(time.Now()))
	return Lowest(others)
}

// granting spreads new leases over those of groups that have a leader.
func (n *Node) granting(groups core.GroupSet) int {
	later := groups
	for range n.grants.Add(1) % uint64(bits.OnesCount64(uint64(groups))) {
		later &= later - 1
	}
	up := n.WithLeader(groups)
	return Lowest(cmp.Or(up&later, up, groups))
}

// Router routes the commands of one connection.
type Router struct {
	*Node
	*Layout
	Scope core.Scope // nil unless the connection is on a cluster port
	State *core.ClientState
}

// Refresh takes the newest layout. The commands that have not run must be routed again.
func (r *Router) Refresh() { r.Layout = r.Current() }

// GroupOf finds the group that runs a command; one is false if its keys are in several.
func (r *Router) GroupOf(spec *core.Spec, args []string) (group int, one bool) {
	switch group, one = r.GroupOfKeys(NoGroup, spec, args); {
	case group != NoGroup:
		return group, one
	case spec.Is(trait.GrantsLease):
		return r.granting(r.Active), true
	case spec.Is(trait.UsesFunctions) && r.scoped(): // the first group may lack what it has loaded
		return r.Available(r.activeInScope()), true
	}
	return r.Available(r.Active), true
}

// Covered returns the groups that a keyspace-wide command of this connection covers.
func (r *Router) Covered(spec *core.Spec) core.GroupSet {
	if !r.scoped() || r.Sole || spec.Is(trait.Unscoped) {
		return core.AllGroups
	}
	if !r.State.ReadOnly {
		r.Scope.AwaitLeaders()
	}
	return r.activeInScope()
}

// scoped reports whether Scope limits commands without keys. An import is exempt: loading a
// library at one master after another would miss a group whose leader changes meanwhile.
func (r *Router) scoped() bool { return r.Scope != nil && r.State.Name != commands.ImportClientName }

// activeInScope returns the groups of the scope that own slots. A node that is the master of
// no slot answers for all.
func (r *Router) activeInScope() core.GroupSet {
	return cmp.Or(r.Scope.Groups()&r.Active, r.Active)
}
