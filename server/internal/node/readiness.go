package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"coordd/internal/health"
	"coordd/raftfsm"
	"coordd/ring"
	"coordd/server/internal/shards"
)

// readyTimeout lets /readyz answer within Kubernetes' default probe timeout of one second.
const readyTimeout = 800 * time.Millisecond

func (n *Node) checkServing() error {
	switch {
	case n.running.Err() != nil, n.http.serving.Load() && n.wire.Draining():
		return errors.New("shutting down")
	case !n.http.serving.Load():
		return errors.New("starting: loading data, or waiting for name resolution or for peers to bootstrap or join a cluster")
	}
	return nil
}

func (n *Node) checkStoppable(ctx context.Context) error {
	report := n.Health(ctx)
	if groups := report.QuorumsThatNeed(n.raft.ID()); len(groups) > 0 {
		return fmt.Errorf("another voter is down, and the quorum needs this node (groups: %s)", health.FormatIDs(groups))
	}
	return nil
}

// monitoredGroups returns the Raft groups on this node, including the node registry.
func (n *Node) monitoredGroups() []*raftfsm.Group {
	groups := []*raftfsm.Group{n.raft.Group(raftfsm.MetaGroup)}
	for r := range n.hosted() {
		groups = append(groups, r.Raft)
	}
	return groups
}

// readIndex does a linearizable read in a data group or in the registry.
func (n *Node) readIndex(ctx context.Context, id int) (err error) {
	if id == raftfsm.MetaGroup {
		_, err = n.raft.Group(raftfsm.MetaGroup).ReadIndex(ctx)
	} else {
		_, err = n.shard(id).ReadIndex(ctx)
	}
	return err
}

// WaitReady waits until this node can read the registry and every group that owns slots.
// On failure it returns the group that it was waiting for.
func (n *Node) WaitReady(ctx context.Context) (group int, err error) {
	if err := n.readIndex(ctx, raftfsm.MetaGroup); err != nil {
		return raftfsm.MetaGroup, err
	}
	for _, id := range shards.Active(n.shards.Map()) {
		if err := n.readIndex(ctx, id); err != nil {
			return id, err
		}
	}
	return 0, nil
}

// checkReadable does a linearizable read in the registry and in each hosted group that owns
// slots, and explains each failure. The loss of one placed group does not count, since the
// node still serves the others. That includes the registry.
func (n *Node) checkReadable(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	active := shards.Active(n.shards.Map())
	groups := slices.DeleteFunc(n.monitoredGroups(), func(g *raftfsm.Group) bool {
		if g.ID == raftfsm.MetaGroup {
			return n.lostQuorum(g) && slices.ContainsFunc(active, n.shared.lease.Held)
		}
		return !slices.Contains(active, int(g.ID)) || len(active) > 1 && n.lostQuorum(g)
	})
	succeeded := make(chan int, len(groups))
	for i, g := range groups {
		n.tasks.Go(func() { // can outlast ctx if the disk stalls
			if n.readIndex(ctx, int(g.ID)) == nil {
				succeeded <- i
			}
		})
	}
	for range groups {
		select {
		case i := <-succeeded:
			groups[i] = nil
		case <-ctx.Done():
		}
	}
	var causes []error
	for _, g := range groups {
		if g != nil {
			causes = append(causes, fmt.Errorf("group %d %s", g.ID, whyUnreadable(g)))
		}
	}
	return errors.Join(causes...)
}

// lostQuorum reports whether a placed group is down because of other nodes.
func (n *Node) lostQuorum(g *raftfsm.Group) bool {
	margin := 0
	for _, s := range n.raft.Route(g.ID).Servers() {
		switch {
		case !s.Voter:
		case n.raft.Silent(s.ID) > ring.DownAfter:
			margin--
		default:
			margin++
		}
	}
	return margin <= 0 && n.shards.Placed()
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
