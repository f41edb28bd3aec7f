package status

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"coordd/internal/health"
	"coordd/internal/wait"
	"coordd/raftfsm"
	"coordd/server/internal/shards"
)

const (
	// readyTimeout lets /readyz answer within Kubernetes' default probe timeout of one second.
	readyTimeout = 800 * time.Millisecond
	// busyCheck is how often a read that waits is checked for a slow command ahead of it.
	busyCheck = 50 * time.Millisecond
)

// CheckStoppable returns why stopping this node would cost a quorum, or nil.
func (r *Reporter) CheckStoppable(ctx context.Context) error {
	report := r.Health(ctx)
	if groups := report.QuorumsThatNeed(r.Raft.ID()); len(groups) > 0 {
		return fmt.Errorf("another voter is down, and the quorum needs this node (groups: %s)", health.FormatIDs(groups))
	}
	return nil
}

// CheckReadable does a linearizable read in the registry and in each hosted group that owns
// slots, and explains each failure. The loss of one placed group does not count, since the
// node still serves the others. That includes the registry. Nor does a slow command count: it delays
// all replicas alike, and a load balancer that closed their connections would have it sent again.
func (r *Reporter) CheckReadable(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	active := shards.Active(r.Raft.Map())
	groups := slices.DeleteFunc(r.Raft.Locals(), func(g *raftfsm.Group) bool {
		if g.ID == shards.Registry {
			return r.lostQuorum(g) && slices.ContainsFunc(active, r.LeaseHeld)
		}
		return !slices.Contains(active, int(g.ID)) || len(active) > 1 && r.lostQuorum(g)
	})
	succeeded := make(chan *raftfsm.Group, 2*len(groups))
	for _, g := range groups {
		r.Go(func() { // can outlast ctx if the disk stalls
			if r.Raft.ReadIndex(ctx, int(g.ID)) == nil {
				succeeded <- g
			}
		})
		r.Go(func() {
			if wait.Until(ctx, readyTimeout, busyCheck, func() bool { return g.Busy(ctx) }) {
				succeeded <- g
			}
		})
	}
	for len(groups) > 0 && ctx.Err() == nil {
		select {
		case ready := <-succeeded:
			groups = slices.DeleteFunc(groups, func(g *raftfsm.Group) bool { return g == ready })
		case <-ctx.Done():
		}
	}
	var causes []error
	for _, g := range groups {
		causes = append(causes, fmt.Errorf("group %d %s", g.ID, whyUnreadable(g)))
	}
	return errors.Join(causes...)
}

// lostQuorum reports whether a placed group is down because of other nodes.
func (r *Reporter) lostQuorum(g *raftfsm.Group) bool {
	margin := 0
	for _, s := range r.Raft.Servers(int(g.ID)) {
		switch {
		case !s.Voter:
		case r.Raft.IsDown(s.ID):
			margin--
		default:
			margin++
		}
	}
	return margin <= 0 && r.Raft.Placed()
}

func whyUnreadable(g *raftfsm.Group) string {
	switch s := g.Status(); {
	case s.Leader == "":
		return "has no leader: an election is under way, or this node cannot reach a quorum"
	case s.Applied < s.Commit:
		return fmt.Sprintf("is replaying its log: applied %d of %d entries", s.Applied, s.Commit)
	}
	return fmt.Sprintf("did not confirm a read within %v: the leader or its quorum is unreachable, or this node is catching up", readyTimeout)
}
