package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"coordd/raftfsm"
)

// readyTimeout lets /readyz answer within Kubernetes' default probe timeout of one second.
const readyTimeout = 800 * time.Millisecond

func (n *Node) checkServing() error {
	switch {
	case n.running.Err() != nil:
		return errors.New("shutting down")
	case !n.http.serving.Load():
		return errors.New("starting: loading data, or waiting for name resolution or for peers to bootstrap or join a cluster")
	}
	return nil
}

// monitoredGroups returns the Raft groups on this node, including the node registry.
func (n *Node) monitoredGroups() []*raftfsm.Group {
	groups := make([]*raftfsm.Group, n.groups+1)
	for id := range groups {
		groups[id] = n.raft.Group(uint32(id))
	}
	return groups
}

// checkReadable does a linearizable read in every group and explains each failure.
func (n *Node) checkReadable(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	groups := n.monitoredGroups()
	succeeded := make(chan int, len(groups))
	for i, g := range groups {
		n.tasks.Go(func() { // can outlast ctx if the disk stalls
			if _, err := g.ReadIndex(ctx); err == nil {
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

func whyUnreadable(g *raftfsm.Group) string {
	switch s := g.Status(); {
	case s.Leader == "":
		return "has no leader: an election is under way, or this node cannot reach a quorum"
	case s.Applied < s.Commit:
		return fmt.Sprintf("is replaying its log: applied %d of %d entries", s.Applied, s.Commit)
	}
	return fmt.Sprintf("did not confirm a read within %v: the leader or its quorum is unreachable, or this node is catching up", readyTimeout)
}
