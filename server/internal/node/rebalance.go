package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"coordd/raftfsm"
	"coordd/ring"
	"coordd/ring/placement"
	"coordd/server/internal/reshard"
	"coordd/store"
)

const (
	rebalanceInterval = 250 * time.Millisecond
	// normalSilence is the time between two questions to a healthy node, with a margin.
	normalSilence = 1500 * time.Millisecond
)

var (
	errUnregistered = errors.New("a node has not registered yet")
	errReplanned    = errors.New("the placement changed meanwhile")
)

func (n *Node) wirePlacement() {
	n.background(n.followReplicas)
	n.background(n.rebalance)
	n.onMeta(reshard.RegistryName, func(name, value string) {
		if plan, err := reshard.Parse(value); err == nil && name == reshard.RegistryName {
			n.topology.reshard.Store(&plan)
		}
	})
}

// rebalances reports whether the cluster has set replicas or been resharded. Until then it
// needs no placement.
func (n *Node) rebalances() bool {
	_, set := n.replicas()
	return set || n.topology.reshard.Load() != nil || n.raft.Groups() > n.raft.InitialGroups()
}

// rebalance applies the planner's decisions while this node leads group 0, until ctx ends.
// It keeps no state that the next leader would need.
func (n *Node) rebalance(ctx context.Context) {
	var planned placement.Cluster // the last input that called for no change
	every(ctx, rebalanceInterval, func() {
		if !n.rebalances() || !n.raft.Group(raftfsm.MetaGroup).Leads() {
			return
		}
		current := n.raft.Placement()
		state, err := n.placementState(current, 0)
		if err != nil || reflect.DeepEqual(state, planned) {
			return
		}
		if reflect.DeepEqual(n.nextPlacement(state), current) {
			planned = state
		} else if err := n.replan(ctx, 0); err != nil {
			n.log.Debug("rebalancing postponed", "error", err)
		}
	})
}

// ensureGroups creates and places the data groups up to count, and waits until they have
// leaders. It is idempotent and works on any node.
func (n *Node) ensureGroups(ctx context.Context, count int) error {
	if count < 1 || count > ring.MaxGroups {
		return fmt.Errorf("the number of groups must be from 1 to %d", ring.MaxGroups)
	}
	if err := n.requireSharding(ctx); err != nil {
		return err
	}
	for {
		var err error
		if n.raft.Placement().Groups < count {
			if err = n.adoptReplicasSetting(ctx); err == nil {
				err = n.replan(ctx, count)
			}
		}
		if err = cmp.Or(err, n.checkLeaders(count)); err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("creating groups: %w", err)
		case <-time.After(maintenancePoll):
		}
	}
}

func (n *Node) checkLeaders(groups int) error {
	for id := firstGroup; id <= groups; id++ {
		if r := n.raft.Route(uint32(id)); r == nil || !r.Ready() || n.shards.Map().Groups < id {
			return fmt.Errorf("group %d has no leader", id)
		}
	}
	return nil
}

// replan stores the next placement, with at least that many groups. It probes the nodes
// first, since one may have failed just now, or before this node started.
func (n *Node) replan(ctx context.Context, groups int) error {
	probing, stop := context.WithTimeout(ctx, healthTimeout)
	defer stop()
	answers := n.raft.QueryPeers(probing, healthQuery, nil, func(id string) bool { return n.liveness(id) != placement.Up })
	ctx, cancel := context.WithTimeout(ctx, n.settings.RequestTimeout)
	defer cancel()
	if _, err := n.raft.Group(raftfsm.MetaGroup).ReadIndex(ctx); err != nil {
		return err
	}
	current := n.raft.Placement()
	state, err := n.placementState(current, groups)
	if err != nil {
		return err
	}
	for i, node := range state.Nodes {
		if slices.ContainsFunc(answers, func(a raftfsm.QueryResult) bool { return a.Node.ID == node.ID && a.Err != nil }) {
			if groups == 0 && node.Health == placement.Up { // one slow answer must not discard a running copy
				return fmt.Errorf("node %s did not answer", node.ID)
			}
			state.Nodes[i].Health = max(node.Health, placement.Down)
		}
	}
	next := n.nextPlacement(state)
	if reflect.DeepEqual(next, current) {
		return nil
	}
	if swapped, err := n.raft.SetPlacement(ctx, current, next); !swapped {
		return cmp.Or(err, errReplanned)
	}
	for id := range uint32(next.Groups + 1) {
		if nodes := next.Replicas[id]; nodes != nil && !slices.Equal(current.Replicas[id], nodes) {
			n.log.Info("group assigned to nodes", "group", id, "nodes", nodes)
		}
	}
	return nil
}

func (n *Node) nextPlacement(state placement.Cluster) raftfsm.Placement {
	_, managed := n.replicas()
	next := raftfsm.Placement{Groups: len(state.Groups) - 1, Replicas: map[uint32][]string{}, Leaders: map[uint32]string{}}
	for id, a := range placement.Plan(state) {
		if g := state.Groups[id]; !managed && g.Nodes != nil { // placed directly through raftfsm
			a = g.Assignment
		}
		if a.Nodes != nil {
			next.Replicas[uint32(id)] = a.Nodes
		}
		if a.Preferred != "" {
			next.Leaders[uint32(id)] = a.Preferred
		}
	}
	return next
}

// placementState is the planner's input for a cluster that is to use at least that many groups.
func (n *Node) placementState(current raftfsm.Placement, groups int) (state placement.Cluster, err error) {
	state.Replicas, _ = n.replicas()
	state.SpreadIdle = n.raft.Group(raftfsm.MetaGroup).FeatureVersion() < store.FeatureV3
	accounted := n.raft.Removed()
	for _, m := range n.raft.Members() {
		accounted = append(accounted, m.ID)
		state.Nodes = append(state.Nodes, placement.Node{ID: m.ID, Zone: n.raft.Zone(m.ID), Health: n.liveness(m.ID), Drained: n.raft.IsDrained(m.ID)})
	}
	for _, s := range n.raft.Route(raftfsm.MetaGroup).Servers() {
		if !slices.Contains(accounted, s.ID) && n.liveness(s.ID) == placement.Up {
			return state, errUnregistered
		}
	}
	active, withSlots := max(groups, n.activeGroups()), n.shards.Map().Ring.Groups()
	for id := range max(groups, current.Groups) + 1 {
		info := n.groupInfo(id)
		state.Groups = append(state.Groups, placement.Group{
			Assignment: placement.Assignment{Nodes: current.Replicas[uint32(id)], Preferred: current.Leaders[uint32(id)]},
			Voters:     info.Voters, Leader: info.LeaderID,
			New: id > current.Groups, Empty: id > withSlots, Idle: id > active,
		})
	}
	return state, nil
}

func (n *Node) liveness(id string) placement.Health {
	switch silent, timeout := n.raft.Silent(id), n.settings.DeadNodeTimeout; {
	case timeout > 0 && silent > timeout+normalSilence:
		return placement.Dead
	case silent > ring.DownAfter:
		return placement.Down
	}
	return placement.Up
}

// activeGroups is the highest group that owns slots or is about to. Those above are idle.
func (n *Node) activeGroups() int {
	plan, running := n.runningReshard() // before the map, which changes first
	m := n.shards.Map()
	if running {
		return max(m.Ring.Groups(), min(plan.Groups, m.Groups))
	}
	return m.Ring.Groups()
}

// isIdle reports whether a data group has no slots and is not about to receive any.
func (n *Node) isIdle(group uint32) bool {
	return n.shards.Map().Epoch > 0 && int(group) > n.activeGroups()
}

func (n *Node) runningReshard() (plan reshard.Plan, running bool) {
	if latest := n.topology.reshard.Load(); latest != nil {
		plan = *latest
	}
	return plan, plan.Running()
}
