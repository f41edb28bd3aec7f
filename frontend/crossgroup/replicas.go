package crossgroup

import (
	"cmp"
	"context"
	"math/rand/v2"

	"coordd/commands/core"
	crossgroupstate "coordd/commands/state/crossgroup"
	"coordd/frontend/shard"
	"coordd/internal/slots"
	"coordd/internal/wait"
	"coordd/resp"
	"coordd/ring"
)

// replicas reads groups without holding further keys. Each read sees at least what its group had before the first one.
type replicas struct {
	*Coordinator
	ctx       context.Context
	slots     *shard.Map
	localWait *localWait
	owned     []slots.Set // by group; see slotsOf
	stale     bool        // local replicas answer at once instead, on database 0
	catchUps  [ring.MaxGroups]*catchUp

	failure error         // for the driver; nothing is read after it
	failed  core.GroupSet // the groups of that read
}

// read runs a command in each group at once. After a failure it returns no replies.
func (r *replicas) read(groups []int, db int, command func(group int) []string) []resp.Reply {
	if r.failure != nil {
		return nil
	}
	var set core.GroupSet
	for _, group := range groups {
		set |= 1 << group
	}
	r.failure, r.failed = errNoLeader, set
	if !r.haveLeaders(set) || r.ctx.Err() != nil {
		return nil
	}
	ctx, cancel := r.WhileLed(r.ctx, set) // the caller holds keys in the others
	defer cancel()
	replies, errs := inParallel(groups, func(group int) (resp.Reply, error) {
		return r.readGroup(ctx, group, db, command(group))
	})
	if cmp.Or(errs...) != nil {
		return nil
	}
	r.failure = nil
	return replies
}

// WhileLed returns a context that ends soon after one of groups has lost its leader.
func (c *Coordinator) WhileLed(ctx context.Context, groups core.GroupSet) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		defer cancel()
		for wait.Sleep(ctx, renewInterval) && c.haveLeaders(groups) {
		}
	}()
	return ctx, cancel
}

func (r *replicas) readGroup(ctx context.Context, group int, db int, args []string) (resp.Reply, error) {
	args = crossgroupstate.AtStop(args) // a stop of expiry is the caller's, or may be waiting for its keys
	if r.stale {
		return r.viewOn(ctx, group, false, args)
	}
	cmd := core.EncodeCommand(nil, db, args)
	g := r.cfg.Cluster.Group(group)
	local, err := r.localReplica(ctx, group)
	if err != nil {
		return resp.Reply{}, err
	}
	if local.engine != nil && local.engine == g.Engine() {
		replies, err := local.engine.ViewConfirmed(ctx, local.now, rand.Uint64(), [][]byte{cmd})
		if err == nil { // or else the replica may have moved
			return replies[0], nil
		}
	}
	replies, err := g.View(shard.AtLeader(ctx), [][]byte{cmd})
	if err != nil {
		return resp.Reply{}, err
	}
	return replies[0], nil
}

// localReplica returns a group's local replica. The result has no engine if there is none, or while it lags.
func (r *replicas) localReplica(ctx context.Context, group int) (confirmedReplica, error) {
	g, c := r.cfg.Cluster.Group(group), r.catchUps[group]
	engine := g.Engine()
	if engine == nil {
		return confirmedReplica{}, nil
	}
	switch {
	case c.isDone() && c.overtaken: // it must reach those reads too, or keys that have expired would return
		r.catchUps[group] = startCatchUp(r.ctx, g)
		return r.catchUps[group].wait(ctx)
	case c == nil, c.isDone() && c.replica.engine != engine:
		r.catchUps[group] = startCatchUp(r.ctx, g)
	}
	return r.localWait.await(ctx, r.catchUps[group])
}
