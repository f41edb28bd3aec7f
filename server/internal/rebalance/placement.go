// Package rebalance changes the shape of a cluster: replica placement, the number of groups,
// and draining or removing nodes.
//
// The registry's leader gives the cluster's state to the planner (package placement) and stores
// its output by compare-and-swap, and raftfsm then moves the replicas. No state is kept that
// the next leader would need. Package reshard drives slot migration, through a Resharder.
package rebalance

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"coordd/frontend/config"
	"coordd/internal/health"
	"coordd/internal/wait"
	"coordd/raftfsm"
	"coordd/ring"
	"coordd/ring/placement"
	"coordd/server/internal/settings"
	"coordd/server/internal/shards"
	"coordd/server/internal/topology"
)

const (
	rebalanceInterval = 250 * time.Millisecond
	pollInterval      = 20 * time.Millisecond
)

// Raft is the part of shards.Raft that a Rebalancer uses, beyond that of its Topology.
type Raft interface {
	topology.Raft
	InitialGroups() int
	Zone(node string) string
	IsDrained(node string) bool
	Leads(group int) bool
	ReadIndex(ctx context.Context, group int) error
	Meta(name string) (string, bool)
	SwapMeta(ctx context.Context, name, old, value string) (bool, error)
	Query(ctx context.Context, timeout time.Duration, name string, request []byte, skip func(string) bool) []raftfsm.QueryResult
	SetPlacement(ctx context.Context, old, next raftfsm.Placement) (bool, error)
}

// Rebalancer decides which nodes hold each group. It implements cluster.Placer.
type Rebalancer struct {
	Raft     Raft
	Topology *topology.View
	Settings *settings.Settings
	Live     *config.Settings
	Migrate  func(context.Context) error // moves the users and settings to the registry
	Log      *slog.Logger

	DirectoryLost func(node string) bool

	complete atomic.Bool // see MissingReplica
}

// rebalances reports whether the cluster has set replicas or been resharded. Until then it
// needs no placement.
func (b *Rebalancer) rebalances() bool {
	_, set := b.replicas()
	return set || b.Topology.Reshard().ID > 0 || b.Raft.Groups() > b.Raft.InitialGroups()
}

// Run applies the planner's decisions while this node leads group 0, until ctx ends.
func (b *Rebalancer) Run(ctx context.Context) {
	var planned placement.Cluster // the last input that called for no change
	wait.EveryTick(ctx, rebalanceInterval, func() {
		if !b.rebalances() || !b.Raft.Leads(shards.Registry) {
			return
		}
		current := b.Raft.Placement()
		state, err := b.placementState(current, 0)
		if err != nil || reflect.DeepEqual(state, planned) {
			return
		}
		if reflect.DeepEqual(b.nextPlacement(state), current) {
			planned = state
		} else if err := b.replan(ctx, 0); err != nil {
			b.Log.Debug("rebalancing postponed", "error", err)
		}
	})
}

// ensureGroups creates and places the data groups up to count, and waits until they have
// leaders. It is idempotent and works on any node.
func (b *Rebalancer) ensureGroups(ctx context.Context, count int) error {
	if count < 1 || count > ring.MaxGroups {
		return fmt.Errorf("the number of groups must be from 1 to %d", ring.MaxGroups)
	}
	if err := b.requireSharding(ctx); err != nil {
		return err
	}
	for {
		var err error
		if b.Raft.Placement().Groups < count {
			if err = b.adoptReplicasSetting(ctx); err == nil {
				err = b.replan(ctx, count)
			}
		}
		if err = cmp.Or(err, b.checkLeaders(count)); err == nil {
			return nil
		}
		if !wait.Sleep(ctx, pollInterval) {
			return fmt.Errorf("creating groups: %w", err)
		}
	}
}

func (b *Rebalancer) checkLeaders(groups int) error {
	for id := shards.First; id <= groups; id++ {
		if !b.Raft.HasLeader(id) || b.Raft.Map().Groups < id {
			return fmt.Errorf("group %d has no leader", id)
		}
	}
	return nil
}

// replan stores the next placement, with at least that many groups. It probes the nodes
// first, since one may have failed just now, or before this node started.
func (b *Rebalancer) replan(ctx context.Context, groups int) error {
	answers := b.Raft.Query(ctx, health.QueryTimeout, health.Query, nil, func(id string) bool { return b.Topology.Liveness(id) != placement.Up })
	ctx, cancel := context.WithTimeout(ctx, b.Settings.RequestTimeout)
	defer cancel()
	if err := b.Raft.ReadIndex(ctx, shards.Registry); err != nil {
		return err
	}
	current := b.Raft.Placement()
	state, err := b.placementState(current, groups)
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
	next := b.nextPlacement(state)
	if reflect.DeepEqual(next, current) {
		return nil
	}
	if swapped, err := b.Raft.SetPlacement(ctx, current, next); !swapped {
		return cmp.Or(err, errors.New("the placement changed meanwhile"))
	}
	for id := range uint32(next.Groups + 1) {
		if nodes := next.Replicas[id]; nodes != nil && !slices.Equal(current.Replicas[id], nodes) {
			b.Log.Info("group assigned to nodes", "group", id, "nodes", nodes)
		}
	}
	return nil
}

func (b *Rebalancer) nextPlacement(state placement.Cluster) raftfsm.Placement {
	_, managed := b.replicas()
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

func assignment(p raftfsm.Placement, group int) placement.Assignment {
	id := uint32(group)
	return placement.Assignment{Nodes: p.Replicas[id], Preferred: p.Leaders[id]}
}

// health counts a node without its data directory as down, since it can create no replica.
func (b *Rebalancer) health(id string) placement.Health {
	liveness := b.Topology.Liveness(id)
	if liveness == placement.Up && b.DirectoryLost(id) {
		return placement.Down
	}
	return liveness
}

// placementState is the planner's input for a cluster that is to use at least that many groups.
func (b *Rebalancer) placementState(current raftfsm.Placement, groups int) (state placement.Cluster, err error) {
	state.Replicas = b.Replicas()
	accounted := b.Raft.Removed()
	for _, m := range b.Raft.Members() {
		accounted = append(accounted, m.ID)
		state.Nodes = append(state.Nodes, placement.Node{ID: m.ID, Zone: b.Raft.Zone(m.ID), Health: b.health(m.ID), Drained: b.Raft.IsDrained(m.ID)})
	}
	for _, s := range b.Raft.Servers(shards.Registry) {
		if !slices.Contains(accounted, s.ID) && b.Topology.Liveness(s.ID) == placement.Up {
			return state, errors.New("a node has not registered yet")
		}
	}
	active, withSlots := max(groups, b.Topology.ActiveGroups()), b.Raft.Map().Ring.Groups()
	for id := range max(groups, current.Groups) + 1 {
		info := b.Raft.Info(id)
		state.Groups = append(state.Groups, placement.Group{
			Assignment: assignment(current, id),
			Voters:     info.Voters, Leader: info.LeaderID,
			New: id > current.Groups, Empty: id > withSlots, Idle: id > active,
		})
	}
	return state, nil
}

// Describe adds replica and slot moves to a report that lists the groups.
func (b *Rebalancer) Describe(r *health.Report) {
	r.Replicas = b.Replicas()
	if plan := b.Topology.Reshard(); plan.Running() {
		r.Reshard = &health.Reshard{
			Groups: plan.Groups, TotalSlots: plan.TotalSlots, MovedSlots: plan.MovedSlots, From: plan.Move.From, To: plan.Move.To,
			Cancelled: plan.Cancelled, Error: plan.Error,
		}
	}
	if !b.rebalances() {
		return
	}
	current := b.Raft.Placement()
	state, err := b.placementState(current, 0)
	r.Rebalancing = err != nil || !reflect.DeepEqual(b.nextPlacement(state), current)
	for id := range r.Groups {
		g := &r.Groups[id]
		g.Assigned = assignment(current, id).Nodes
		g.Adding, g.Removing = b.ReplicaMoves(current, id)
		r.Rebalancing = r.Rebalancing || len(g.Adding)+len(g.Removing) > 0
	}
	for id := len(r.Groups); id <= current.Groups; id++ { // idle groups are not listed
		adding, removing := b.ReplicaMoves(current, id)
		r.Rebalancing = r.Rebalancing || len(adding)+len(removing) > 0 && b.Topology.ExpectsLeader(id)
	}
}

// ReplicaMoves returns the live nodes that are to get a vote in a group, and the voters that are to lose theirs.
func (b *Rebalancer) ReplicaMoves(p raftfsm.Placement, group int) (adding, removing []string) {
	voters, assigned := b.Raft.Info(group).Voters, assignment(p, group).Nodes
	if len(voters) == 0 && b.Topology.IsLost(group) { // they are unknown, not missing
		return nil, nil
	}
	stays := func(id string) bool { return assigned == nil || slices.Contains(assigned, id) }
	for _, m := range b.Topology.Current().Nodes {
		if stays(m.ID) && !slices.Contains(voters, m.ID) && b.Topology.Liveness(m.ID) == placement.Up {
			adding = append(adding, m.ID)
		}
	}
	return adding, slices.DeleteFunc(voters, stays)
}

// MissingReplica returns a group that is assigned to this node, or is about to be, and in which it
// has no vote yet. A group without a quorum cannot be copied, and does not count. Once nothing is
// missing the result stays so, or every rebalancing would take nodes out of service.
func (b *Rebalancer) MissingReplica() (group int, missing bool) {
	if b.complete.Load() {
		return 0, false
	}
	self, plans := b.Raft.ID(), []raftfsm.Placement{b.Raft.Placement()}
	if b.rebalances() && b.Raft.HasLeader(shards.Registry) {
		state, err := b.placementState(plans[0], 0)
		if err != nil {
			return shards.Registry, true
		}
		plans = append(plans, b.nextPlacement(state))
	}
	for _, id := range append([]int{shards.Registry}, b.Topology.GroupsWithSlots()...) {
		assigned := slices.ContainsFunc(plans, func(p raftfsm.Placement) bool {
			nodes := assignment(p, id).Nodes
			return nodes == nil || slices.Contains(nodes, self)
		})
		if assigned && !slices.Contains(b.Raft.Info(id).Voters, self) && !b.Topology.LacksQuorum(id) {
			return id, true
		}
	}
	b.complete.Store(true)
	return 0, false
}
