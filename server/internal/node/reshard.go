package node

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"coordd/commands/move"
	"coordd/commands/session"
	"coordd/internal/reshardplan"
	"coordd/raftfsm"
	"coordd/server/internal/reshard"
)

func (n *Node) wireReshard() {
	changed := make(chan struct{}, 1)
	n.onMeta(reshard.RegistryName, func(_, _ string) {
		select {
		case changed <- struct{}{}:
		default:
		}
	})
	n.background(func(ctx context.Context) {
		served := func() uint64 { return n.handler.Stats().Commands }
		reshard.Driver{Cluster: n.ReshardCluster(), Log: n.log, Changed: changed, Activity: served}.Run(ctx)
	})
}

// ReshardCluster returns what a reshard needs of a started node.
func (n *Node) ReshardCluster() reshard.Cluster { return reshardCluster{n.raft, n} }

type reshardCluster struct {
	*raftfsm.Node
	node *Node
}

func (c reshardCluster) Log(group int) move.Log { return c.node.shard(group) }

func (c reshardCluster) SetMap(value string) error { return c.node.shards.SetMap(value) }

func (c reshardCluster) Leads(group int) bool {
	r, ok := c.node.replica(group)
	return ok && r.Raft.Leads()
}

func (c reshardCluster) Sync(ctx context.Context) error {
	if _, err := c.Group(raftfsm.MetaGroup).ReadIndex(ctx); err != nil {
		return fmt.Errorf("cannot reach a quorum of group 0: %w", err)
	}
	for m := c.node.shards.Map(); m.Groups < c.Groups(); m = c.node.shards.Map() {
		if err := c.node.shards.AwaitMap(ctx, m); err != nil {
			return err
		}
	}
	return nil
}

func (c reshardCluster) Overfills(from, to int) bool {
	return c.node.pressure.fullWithout(to-1, from-1)
}

func (c reshardCluster) Prepare(ctx context.Context, count, group int) error {
	if err := c.node.ensureGroups(ctx, count); err != nil {
		return err
	}
	return c.node.prepareGroup(ctx, uint32(group))
}

// resharder implements cluster.Resharder.
type resharder struct{ *Node }

func (r resharder) Plan(groups int) (any, error) {
	ctx, cancel := r.requestContext()
	defer cancel()
	if err := r.requireSharding(ctx); err != nil {
		return nil, err
	}
	p, err := reshard.Preview(ctx, r.ReshardCluster(), groups)
	p.FullReplication, p.CrossSlot = len(r.raft.Placement().Replicas) == 0, []reshardplan.CrossSlot{}
	if err == nil && groups > 1 && len(p.Moves) > 0 {
		r.countCrossSlot(ctx, &p)
		p.NoClusterPort = r.withoutClusterPort()
	}
	return p, err
}

func (r resharder) Start(groups int) (any, error) {
	ctx, cancel := r.requestContext()
	defer cancel()
	if err := r.requireSharding(ctx); err != nil {
		return nil, err
	}
	return reshard.Start(ctx, r.ReshardCluster(), groups)
}

func (r resharder) Cancel() (any, error) {
	ctx, cancel := r.requestContext()
	defer cancel()
	return reshard.Cancel(ctx, r.ReshardCluster())
}

func (r resharder) Status() (any, error) {
	ctx, cancel := r.requestContext()
	defer cancel()
	p, err := reshard.Status(ctx, r.ReshardCluster())
	if p.Running() {
		for _, group := range []int{p.Move.To, p.Move.From} {
			if route := r.raft.Route(uint32(group)); route != nil && !route.Ready() {
				p.Error = fmt.Sprintf("group %d has no leader", group)
			}
		}
	}
	return p, err
}

func (n *Node) serveCrossSlot(string, []byte) ([]byte, error) {
	if !n.wired.Load() {
		return nil, raftfsm.ErrUnavailable
	}
	return json.Marshal(n.handler.CrossSlot())
}

// countCrossSlot adds the counts of all nodes to p.
func (n *Node) countCrossSlot(ctx context.Context, p *reshardplan.Preview) {
	ctx, cancel := context.WithTimeout(ctx, healthTimeout)
	defer cancel()
	all := n.handler.CrossSlot()
	for _, r := range n.raft.QueryPeers(ctx, crossSlotQuery, nil, nil) {
		var counts []session.CrossSlotCount
		if r.Err != nil || json.Unmarshal(r.Reply, &counts) != nil {
			p.Uncounted = append(p.Uncounted, r.Node.ClientAddr)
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
	slices.SortStableFunc(p.CrossSlot, func(a, b reshardplan.CrossSlot) int { return cmp.Compare(b.Count, a.Count) })
}
