package raftfsm

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
)

// A group's feature version determines what its log entries mean and which entry and
// snapshot formats it writes. Every group starts at version 1. Its leader raises the
// version with a log entry once every node allows it; it is never lowered.
const (
	featureV1 = 1 // release 0.1.0
	featureV2 = 2 // release 0.2.0
	featureV3 = 3

	// LatestFeatureVersion is the highest feature version that this build supports.
	LatestFeatureVersion = featureV3
)

// FeatureVersion returns the group's feature version as applied on this node.
func (g *Group) FeatureVersion() int { return int(g.fsm.feature.Load()) }

// FeatureVersion returns the lowest feature version of this node's groups.
func (n *Node) FeatureVersion() int {
	lowest, _ := n.featureVersions()
	return lowest
}

// RegistryFeatureVersion returns the feature version of group 0. Every node of the cluster
// supports it, even if some groups have not been raised yet.
func (n *Node) RegistryFeatureVersion() int {
	if g := n.replica(MetaGroup); g != nil {
		return g.FeatureVersion()
	}
	return featureV1
}

func (n *Node) featureVersions() (lowest, highest int) {
	lowest, highest = LatestFeatureVersion, featureV1
	for _, g := range n.allGroups() {
		v := g.FeatureVersion()
		if highest = max(highest, v); !g.standby.Load() { // a new replica starts at version 1
			lowest = min(lowest, v)
		}
	}
	if n.placed.Load() { // all groups had version 2 by then, though a restarted replica may replay from 1
		return max(lowest, featureV2), max(highest, featureV2)
	}
	return lowest, highest
}

// SetMaxFeatureVersion changes Config.MaxFeatureVersion on the running node.
func (n *Node) SetMaxFeatureVersion(v int) { n.maxFeature.Store(int64(v)) }

func (n *Node) allowedFeatureVersion() int {
	if limit := int(n.maxFeature.Load()); limit > 0 {
		return min(limit, LatestFeatureVersion)
	}
	return LatestFeatureVersion
}

// RequireFeatureVersion returns nil if this node's groups have reached version v. Otherwise
// the error names the nodes that hold the cluster back, and reads well after the name of the
// feature. It is ErrUnavailable if a group has no leader to ask.
//
// Beyond version 2 one group is enough: it shows that every node supports the version, and the
// others follow once they have a leader. A group without one must not hold up the rest.
func (n *Node) RequireFeatureVersion(ctx context.Context, v int) error {
	if n.FeatureVersion() >= v {
		return nil
	}
	if _, highest := n.featureVersions(); v > featureV2 && highest < v {
		meta := n.replica(MetaGroup)
		if meta == nil {
			return ErrUnavailable
		}
		if err := meta.requireFeatureVersion(ctx, v); err != nil {
			return err
		}
	}
	if v = min(v, featureV2); n.FeatureVersion() >= v {
		return nil
	}
	for _, g := range n.allGroups() {
		if g.standby.Load() {
			continue
		}
		if err := g.requireFeatureVersion(ctx, v); err != nil {
			return err
		}
	}
	return nil
}

func (g *Group) requireFeatureVersion(ctx context.Context, v int) error {
	if g.FeatureVersion() >= v {
		return nil
	}
	if _, err := g.ReadIndex(ctx); err != nil { // this replica may lag
		return err
	}
	if at := g.FeatureVersion(); at < v {
		return fmt.Errorf("requires cluster feature version %d, but the cluster is at version %d: %s",
			v, at, g.node.survey(surveyInterval, nil).obstacles(v))
	}
	return nil
}

// obstacles says why the cluster is not at version v yet.
func (s survey) obstacles(v int) string {
	var reasons []string
	for _, a := range s {
		var why string
		switch {
		case a.Supported == 0:
			why = "does not answer"
		case a.Supported < v:
			why = "runs an older coordd"
		case a.Allowed < v:
			why = fmt.Sprintf("has max-feature-version %d", a.Allowed)
		default:
			continue
		}
		reasons = append(reasons, fmt.Sprintf("node %s (%s) %s", a.node.ID, a.node.PeerAddr, why))
	}
	if len(reasons) == 0 {
		return "the version is being raised, try again"
	}
	slices.Sort(reasons)
	return strings.Join(reasons, "; ")
}

// nextFeatureVersion returns the highest version that every node allowed in s, or that
// another group has reached: from then on no node can roll back anyway.
func (g *Group) nextFeatureVersion(s survey) int {
	n := g.node
	_, reached := n.featureVersions()
	// With a placement the meta group goes first. Its leader may not host this group, and
	// would go on admitting nodes that cannot apply its log.
	if g.ID != MetaGroup && n.placed.Load() {
		return reached
	}
	allowed := n.allowedFeatureVersion()
	for id := range n.knownNodes() { // includes nodes that joined since the survey
		allowed = min(allowed, s[id].Allowed)
	}
	return max(allowed, reached)
}

// raiseFeatureVersion raises the group as far as s permits.
func (g *Group) raiseFeatureVersion(s survey) error {
	from := g.FeatureVersion()
	if from == LatestFeatureVersion {
		return nil
	}
	to := g.nextFeatureVersion(s)
	switch {
	case to <= from:
		return nil
	case from == featureV1:
		return g.leaveVersion1(s, to)
	}
	return g.commitFeatureVersion(to)
}

func (g *Group) commitFeatureVersion(to int) error {
	from, isNew := g.FeatureVersion(), g.fsm.logTime.Load() == 0
	us, _ := g.clock.micros()
	if err := g.commit(entry{kind: featureEntry, now: us / 1000, value: int64(to)}); err != nil {
		return err
	}
	if !isNew && g.ID == MetaGroup+1 { // all groups are raised together, so one speaks for them
		g.node.log.Info("feature version raised; older binaries can no longer be used", "from", from, "to", to)
	}
	return nil
}

// leaveVersion1 also takes log time off the leader's wall clock, and so needs the clocks of
// a majority to start from.
func (g *Group) leaveVersion1(s survey, to int) error {
	wall, ok := s.majorityWall(g.voters())
	if !ok {
		return nil
	}
	g.advanceClockTo(wall)
	if err := g.commitFeatureVersion(to); err != nil {
		return err
	}
	step := g.wallError(s)
	if step <= -skewWarning {
		g.node.log.Warn("log time was in the future before the upgrade; existing deadlines keep their TTL, so set absolute ones again",
			"group", g.ID, "ahead", time.Duration(-step)*time.Millisecond)
	}
	return g.stepWallTime(step)
}

// joinRequest is the body of verbJoin. Release 0.1.0 sends only the Member.
type joinRequest struct {
	Member
	FeatureVersion int    `json:"feature_version"`
	Zone           string `json:"zone,omitempty"`
}

func (n *Node) joinRequest() joinRequest {
	return joinRequest{n.self(), LatestFeatureVersion, n.cfg.Zone}
}

// checkJoinVersion refuses a node that could not apply the cluster's log.
func (n *Node) checkJoinVersion(req joinRequest) error {
	if _, v := n.featureVersions(); req.FeatureVersion < v {
		return fmt.Errorf("%sthe cluster is at feature version %d, but this node supports only version %d; upgrade its coordd binary",
			refusal, v, req.FeatureVersion)
	}
	return nil
}
