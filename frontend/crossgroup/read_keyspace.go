package crossgroup

import (
	"cmp"
	"context"
	"math/rand/v2"

	"coordd/commands"
	"coordd/commands/core"
	crossgroupstate "coordd/commands/state/crossgroup"
	"coordd/frontend/shard"
	"coordd/resp"
	"coordd/ring"
)

// readKeyspace runs the reads of a plan that lists keys, while every group is held for reading. The listing takes no
// part in apply. Local replicas only take a snapshot, so writers wait for the listing only in a group whose leader is read.
func (t *transaction) readKeyspace(ctx context.Context, p *plan) (crossgroupstate.Replies, error) {
	a, err := t.begin(p.groups(), p.decider())
	if err != nil {
		return nil, err
	}
	var claims []*share
	for _, s := range p.shares {
		claims = append(claims, &share{group: s.group, Claim: crossgroupstate.Claim{Terms: crossgroupstate.Terms{All: true}}})
	}
	if _, _, err := t.hold(ctx, claims); err != nil {
		return nil, err
	}
	var snapshots [ring.MaxGroups]*commands.Snapshot // by group
	defer func() {
		for _, s := range p.shares {
			snapshots[s.group].Release()
		}
	}()
	stopAnnouncing := t.announceIfSlow()
	results, errs := inParallel(p.shares, func(s *share) (reply resp.Reply, err error) {
		snapshots[s.group], reply, err = t.snapshotOrRead(ctx, s)
		return reply, err
	})
	stopAnnouncing()
	if cmp.Or(errs...) != nil {
		return nil, t.cfg.Unavailable
	}
	if !(Place{a}).Kept(ctx) {
		return nil, errAgain
	}
	a.end()

	later, errs := inParallel(p.shares, func(s *share) (resp.Reply, error) {
		if snapshots[s.group] == nil {
			return resp.Reply{}, nil
		}
		return snapshots[s.group].Read(rand.Uint64(), core.EncodeCommand(nil, 0, t.viewOf(s)))
	})
	if cmp.Or(errs...) != nil {
		return nil, errAgain
	}
	for i, s := range p.shares {
		if snapshots[s.group] != nil {
			results[i] = later[i]
		}
	}
	t.listed = true
	return partsOfReads(p, results)
}

// snapshotOrRead returns a snapshot of a share's local replica, or else the leader's reply to its reads.
func (t *transaction) snapshotOrRead(ctx context.Context, s *share) (*commands.Snapshot, resp.Reply, error) {
	g := t.cfg.Cluster.Group(s.group)
	if g.Engine() != nil {
		local, err := t.localWait.await(ctx, startCatchUp(ctx, g))
		if err != nil {
			return nil, resp.Reply{}, err
		}
		if local.engine != nil {
			snapshot, err := local.engine.Snapshot(ctx, local.now)
			return snapshot, resp.Reply{}, err
		}
	}
	replies, err := g.View(shard.AtLeader(ctx), [][]byte{core.EncodeCommand(nil, 0, t.viewOf(s))})
	if err != nil {
		return nil, resp.Reply{}, err
	}
	return nil, replies[0], nil
}
