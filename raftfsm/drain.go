package raftfsm

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Draining has three steps. The leader of the meta group checks that another node can
// lead and marks the node in the registry. The node hands over its groups (drained.go).
// The caller waits until no reachable node knows it as a leader.

// ErrNoEligibleLeader is wrapped by the error of a drain or removal that was refused
// because all other voters are drained or down. Nothing has changed.
var ErrNoEligibleLeader = errors.New("no other node could lead")

// IsDrained reports whether this node's registry marks a node as drained.
func (n *Node) IsDrained(id string) bool { return n.registry.has(drainPrefix + id) }

// Drain keeps a node from leading until Undrain, and returns once it leads no group. The
// node still votes and serves clients, and leads while no other node can. If ctx ends
// first the node may have been marked; calling Drain again waits for the handover.
func (n *Node) Drain(ctx context.Context, id string) error {
	if err := n.checkDrainTarget(ctx, id); err != nil {
		return err
	}
	if err := n.retry(ctx, func() error { return n.onMetaLeader(ctx, verbDrain, id, n.admitDrain) }); err != nil {
		return err
	}
	return n.retry(ctx, func() error {
		if n.anyPeer(verbSyncDrain, id) {
			return fmt.Errorf("node %s is marked as drained, but has not handed over all groups yet", id)
		}
		return n.confirmLeadsNothing(ctx, id)
	})
}

// Undrain lets a drained node lead again. It is not an error if the node is not drained.
func (n *Node) Undrain(ctx context.Context, id string) error {
	if err := n.checkDrainTarget(ctx, id); err != nil {
		return err
	}
	if err := n.change(ctx, change{Name: drainPrefix + id}); err != nil {
		return err
	}
	n.anyPeer(verbSyncDrain, id) // so that a failover right afterwards can choose the node
	return n.syncDrainFile(ctx)
}

func (n *Node) checkDrainTarget(ctx context.Context, id string) error {
	if err := n.RequireFeatureVersion(ctx, featureV2); err != nil {
		return fmt.Errorf("draining: %w", err)
	}
	if _, err := n.Group(MetaGroup).ReadIndex(ctx); err != nil {
		return err
	}
	if _, known := n.knownNodes()[id]; !known || n.hasTombstone(id) {
		return fmt.Errorf("%w %s", ErrUnknownNode, id)
	}
	return nil
}

// admitDrain marks a node as drained unless no other could lead.
func (n *Node) admitDrain(ctx context.Context, id string) error {
	return n.admit(ctx, drainPrefix+id, func() error { return n.checkOtherLeader(ctx, id) })
}

// checkOtherLeader returns ErrNoEligibleLeader unless every group has a live voter other
// than id that is not drained, or can get one.
func (n *Node) checkOtherLeader(ctx context.Context, id string) error {
	for _, r := range n.requiredRoutes() {
		if err := r.checkOtherLeader(id); err != nil && !r.canRelocate(ctx, id) {
			return err
		}
	}
	return nil
}

// canRelocate reports whether draining id leaves a placed group with only drained nodes
// while another is up. The application then has to assign the group elsewhere.
func (r *Route) canRelocate(ctx context.Context, id string) bool {
	n := r.node
	candidate := func(other string) bool { return other != id && n.eligible(other) }
	if assigned := n.placement().Replicas[r.ID]; assigned == nil || slices.ContainsFunc(assigned, candidate) {
		return false
	}
	return slices.ContainsFunc(n.Members(), func(m Member) bool {
		if !candidate(m.ID) {
			return false
		}
		alive, _ := n.reaches(ctx, m.ID)
		return alive
	})
}

func (r *Route) checkOtherLeader(id string) error {
	if r.node.placed.Load() && !hasServer(r.Servers(), id) {
		return nil
	}
	voters := without(r.stayingVoters(), id)
	if len(voters) == 0 {
		return fmt.Errorf("%w: it is the only voter", ErrNoEligibleLeader)
	}
	var reasons []string
	results := r.askProgress(voters...)
	for range voters {
		p, state := <-results, "down"
		if r.node.IsDrained(p.ID) {
			state = "drained"
		} else if p.err == nil {
			return nil
		}
		reasons = append(reasons, fmt.Sprintf("node %s (%s) is %s", p.ID, p.PeerAddr, state))
	}
	slices.Sort(reasons)
	return fmt.Errorf("%w: it is the last eligible node, as %s", ErrNoEligibleLeader, strings.Join(reasons, ", "))
}

// eligibleVoters are the voters that are neither drained nor being removed.
func (g *Group) eligibleVoters() []Member {
	return slices.DeleteFunc(g.voters(), func(m Member) bool { return !g.node.eligible(m.ID) })
}

func (n *Node) eligible(id string) bool { return !n.IsDrained(id) && !n.hasTombstone(id) }

func without(members []Member, id string) []Member {
	return slices.DeleteFunc(slices.Clone(members), func(m Member) bool { return m.ID == id })
}

// confirmLeadsNothing returns nil if every group has a working leader other than id.
func (n *Node) confirmLeadsNothing(ctx context.Context, id string) error {
	for _, r := range n.requiredRoutes() {
		if servers := r.Servers(); len(servers) > 0 && !hasServer(servers, id) {
			continue
		}
		if err := r.confirmQuorum(ctx); err != nil {
			return err
		}
		if leader, _ := r.Leader(); leader == id || leader == "" {
			return fmt.Errorf("node %s is marked as drained, but has not handed over group %d yet", id, r.ID)
		}
	}
	return n.syncDrainFile(ctx)
}

// syncDrain answers verbSyncDrain. It catches up with the registry and reports whether
// this node knows id as the leader of any group.
func (n *Node) syncDrain(ctx context.Context, id string) (leads bool, err error) {
	if err := n.syncDrainFile(ctx); err != nil {
		return false, err
	}
	return slices.ContainsFunc(n.allRoutes(), func(r *Route) bool {
		leader, _ := r.Leader()
		return leader == id
	}), nil
}
