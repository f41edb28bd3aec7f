package rebalance

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"coordd/frontend/move"
	"coordd/frontend/session"
	"coordd/internal/health"
	"coordd/internal/reshardplan"
	"coordd/server/internal/logged"
	"coordd/server/internal/reshard"
	"coordd/server/internal/shards"
)

// CrossSlotQuery is the peer query for a node's counts of commands that span slots.
const CrossSlotQuery = "cross-slot"

// Resharder implements cluster.Resharder for clients, and reshard.Cluster for the driver.
type Resharder struct {
	*shards.Raft
	Rebalancer *Rebalancer
	SyncShared func(context.Context) error // waits for all committed settings
	CrossSlot  func() []session.CrossSlotCount
	Pressure   interface{ Overfills(from, to int) bool }
}

// Log implements reshard.Cluster.
func (r *Resharder) Log(group int) move.Log { return r.Shard(group) }

// Overfills implements reshard.Cluster.
func (r *Resharder) Overfills(from, to int) bool { return r.Pressure.Overfills(from, to) }

// Sync implements reshard.Cluster.
func (r *Resharder) Sync(ctx context.Context) error {
	if err := r.ReadIndex(ctx, shards.Registry); err != nil {
		return fmt.Errorf("cannot reach a quorum of group 0: %w", err)
	}
	for m := r.Map(); m.Groups < r.Groups(); m = r.Map() {
		if err := r.AwaitMap(ctx, m); err != nil {
			return err
		}
	}
	return nil
}

// Prepare implements reshard.Cluster.
func (r *Resharder) Prepare(ctx context.Context, count, group int) error {
	if err := r.Rebalancer.ensureGroups(ctx, count); err != nil {
		return err
	}
	if err := r.SyncShared(ctx); err != nil {
		return err
	}
	if r.Route(group) == nil {
		return fmt.Errorf("there is no group %d", group)
	}
	if _, err := r.Route(group).Call(ctx, logged.PrepareCall, nil); err != nil {
		return fmt.Errorf("group %d is not ready: %w", group, err)
	}
	return nil
}

// Plan previews a reshard.
func (r *Resharder) Plan(groups int) (any, error) {
	ctx, cancel := r.RequestContext()
	defer cancel()
	if err := r.Rebalancer.requireSharding(ctx); err != nil {
		return nil, err
	}
	p, err := reshard.Preview(ctx, r, groups)
	p.FullReplication, p.CrossSlot = len(r.Placement().Replicas) == 0, []reshardplan.CrossSlot{}
	if err == nil && groups > 1 && len(p.Moves) > 0 {
		r.countCrossSlot(ctx, &p)
		p.NoClusterPort = r.Rebalancer.Topology.WithoutClusterPort()
	}
	return p, err
}

// Start begins a reshard.
func (r *Resharder) Start(groups int) (any, error) {
	ctx, cancel := r.RequestContext()
	defer cancel()
	if err := r.Rebalancer.requireSharding(ctx); err != nil {
		return nil, err
	}
	return reshard.Start(ctx, r, groups)
}

// Cancel stops the running reshard.
func (r *Resharder) Cancel() (any, error) {
	ctx, cancel := r.RequestContext()
	defer cancel()
	return reshard.Cancel(ctx, r)
}

// Status returns the latest plan.
func (r *Resharder) Status() (any, error) {
	ctx, cancel := r.RequestContext()
	defer cancel()
	p, err := reshard.Status(ctx, r)
	if p.Running() {
		for _, group := range []int{p.Move.To, p.Move.From} {
			if r.Route(group) != nil && !r.HasLeader(group) {
				p.Error = fmt.Sprintf("group %d has no leader", group)
			}
		}
	}
	return p, err
}

// countCrossSlot adds the counts of all nodes to p.
func (r *Resharder) countCrossSlot(ctx context.Context, p *reshardplan.Preview) {
	all := r.CrossSlot()
	for _, peer := range r.Query(ctx, health.QueryTimeout, CrossSlotQuery, nil, nil) {
		var counts []session.CrossSlotCount
		if peer.Err != nil || json.Unmarshal(peer.Reply, &counts) != nil {
			p.Uncounted = append(p.Uncounted, peer.Node.ClientAddr)
		}
		all = append(all, counts...)
	}
	for _, c := range all {
		i := slices.IndexFunc(p.CrossSlot, func(sum reshardplan.CrossSlot) bool { return sum.Command == c.Command })
		if i < 0 {
			i, p.CrossSlot = len(p.CrossSlot), append(p.CrossSlot, reshardplan.CrossSlot{Command: c.Command})
		}
		p.CrossSlot[i].Count += c.Count
		if c.Keys != [2]string{} {
			p.CrossSlot[i].Example = c.Keys[:]
		}
	}
	p.CrossSlot = limitUndeclared(p.CrossSlot)
	slices.SortStableFunc(p.CrossSlot, func(a, b reshardplan.CrossSlot) int { return cmp.Compare(b.Count, a.Count) })
}

// limitUndeclared leaves out the scripts with undeclared keys that must have come from plain
// connections, where they work.
func limitUndeclared(sums []reshardplan.CrossSlot) []reshardplan.CrossSlot {
	var strict uint64
	for i, sum := range sums {
		if sum.Command == session.StrictScripts {
			strict, sums[i].Count = sum.Count, 0
		}
	}
	for i, sum := range sums {
		if sum.Command == session.UndeclaredKeys {
			sums[i].Count = min(sum.Count, strict)
		}
	}
	return slices.DeleteFunc(sums, func(sum reshardplan.CrossSlot) bool { return sum.Count == 0 })
}
