// Package feature decides which feature version a cluster may have. A group's leader raises it once every node
// allows that, and it is never lowered. A node serves from features.Oldest on; upgrade.go gets it there.
package feature

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"coordd/internal/features"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/monitor"
	"coordd/raftfsm/internal/route"
)

// Groups is a node's view of its groups; see route.Table.
type Groups interface {
	Locals() []*route.Local
	Local(group uint32) *route.Local
	Nodes() map[string]cluster.Member
	IsRemoved(id string) bool
	Placed() bool
}

// Versions answers questions about feature versions on one node.
type Versions struct {
	Groups Groups
	Survey func() monitor.Survey
	Limit  atomic.Int64 // the highest version that this node allows; 0 for no limit

	noted atomic.Int64 // the highest version given to Note
}

// Note takes the Committed of another node.
func (v *Versions) Note(version int) {
	for {
		noted := v.noted.Load()
		if int64(version) <= noted || v.noted.CompareAndSwap(noted, int64(version)) {
			return
		}
	}
}

// Committed returns the highest version that any group is known to have reached.
func (v *Versions) Committed() int {
	return max(v.applied(), int(v.noted.Load()), features.Oldest)
}

// Allowed returns the highest version that this node allows.
func (v *Versions) Allowed() int {
	if limit := int(v.Limit.Load()); limit > 0 {
		return min(limit, features.Latest)
	}
	return features.Latest
}

// Expected returns the lowest version of this node's groups, and the highest of the cluster. Unlike Committed, it
// counts a raise that a restarted replica has yet to replay. No group serves below features.Oldest.
func (v *Versions) Expected() (lowest, highest int) {
	lowest, highest = v.span((*route.Local).ExpectedFeatureVersion)
	return max(lowest, features.Oldest), max(highest, int(v.noted.Load()), features.Oldest)
}

// applied returns the highest version that this node's replicas have applied.
func (v *Versions) applied() int {
	_, highest := v.span((*route.Local).FeatureVersion)
	return highest
}

// span returns the lowest and highest version of this node's replicas.
func (v *Versions) span(versionOf func(*route.Local) int) (lowest, highest int) {
	lowest = features.Latest
	for _, g := range v.Groups.Locals() {
		at := versionOf(g)
		highest = max(highest, at)
		if !g.Standby.Load() { // a new replica starts with the first entry
			lowest = min(lowest, at)
		}
	}
	return lowest, highest
}

// Next returns the highest version that every node allowed in s, or that another group has
// reached: from then on no node can roll back anyway.
func (v *Versions) Next(group uint32, s monitor.Survey) int {
	reached := v.applied()
	// With a placement the meta group goes first. Its leader may not host this group, and
	// would go on admitting nodes that cannot apply its log.
	if group != cluster.MetaGroup && v.Groups.Placed() {
		return reached
	}
	nodes := v.Groups.Nodes() // includes nodes that joined since the survey
	if reached < features.Oldest {
		nodes = neededForUpgrade(v.Groups)
	}
	allowed := v.Allowed()
	for id := range nodes {
		allowed = min(allowed, s[id].Allowed)
	}
	return max(allowed, reached)
}

// Require implements raftfsm.Node.RequireFeatureVersion.
func (v *Versions) Require(ctx context.Context, version int) error {
	if v.Committed() >= version {
		return nil
	}
	g := v.Groups.Local(cluster.MetaGroup)
	if g == nil { // the node is starting
		return cluster.ErrUnavailable
	}
	if _, err := g.Reads.ReadIndex(ctx); err != nil { // this replica may lag
		return err
	}
	if at := g.FeatureVersion(); at < version {
		return fmt.Errorf("requires cluster feature version %d, but the cluster is at version %d: %s", version, at, obstacles(v.Survey(), version))
	}
	return nil
}

// obstacles says why the cluster is not at a version yet.
func obstacles(s monitor.Survey, version int) string {
	var reasons []string
	for _, a := range s {
		var why string
		switch {
		case a.Supported == 0:
			why = "does not answer"
		case a.Supported < version:
			why = "runs an older coordd"
		case a.Allowed < version:
			why = fmt.Sprintf("has max-feature-version %d", a.Allowed)
		default:
			continue
		}
		reasons = append(reasons, fmt.Sprintf("node %s (%s) %s", a.Node.ID, a.Node.PeerAddr, why))
	}
	if len(reasons) == 0 {
		return "the version is being raised, try again"
	}
	slices.Sort(reasons)
	return strings.Join(reasons, "; ")
}
