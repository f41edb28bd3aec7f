package node

import (
	"context"
	"slices"

	"coordd/raftfsm"
	"coordd/server/internal/shared"
)

const syncQuery = "sync-settings"

// usesRegistry reports whether this node knows that the first group no longer decides.
func (n *Node) usesRegistry() bool {
	return n.shared.sealed.Err() != nil || n.raft.Group(firstGroup) == nil
}

// syncSettings waits until this node has applied all committed changes of users and settings.
func (n *Node) syncSettings(ctx context.Context) error {
	if g := n.raft.Group(firstGroup); g != nil && !n.usesRegistry() {
		read, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(n.shared.sealed, cancel)()
		if _, err := g.ReadIndex(read); !n.usesRegistry() {
			return err
		}
	}
	_, err := n.raft.Group(raftfsm.MetaGroup).ReadIndex(ctx)
	return err
}

func (n *Node) newUsersLease() *shared.Lease {
	return shared.NewLease(shared.LeaseConfig{
		Self: func() string { return n.raft.ID() }, Timeout: max(n.settings.RequestTimeout, shared.MaxStaleness),
		Sync: n.syncSettings, Exchange: n.fetchRegistryState, Voters: n.leaseVoters, Nodes: n.nodeIDs,
	})
}

// confirmUsers waits until the users are recent enough to authorize a command in a group. It
// only blocks after a pause or partition.
func (n *Node) confirmUsers(ctx context.Context, group int) error {
	if n.shared.lease.Await(ctx, group) != nil {
		return raftfsm.ErrUnavailable
	}
	return nil
}

// confirmUsersForRead is confirmUsers for a consistent read. Before the migration, the read
// index of the first group covers the users.
func (n *Node) confirmUsersForRead(ctx context.Context, group int) error {
	if n.settings.Reads == "stale" || !n.usesRegistry() {
		return nil
	}
	return n.confirmUsers(ctx, group)
}

// syncPeers makes the other nodes apply a change, or outwaits their leases. It does not wait
// for a node whose connection fails.
func (n *Node) syncPeers() {
	ctx, cancel := context.WithTimeout(n.running, shared.MaxStaleness)
	defer cancel()
	n.raft.QueryPeers(ctx, syncQuery, nil, nil) // a node that seems down may just have returned
	n.blocker.AwaitDenied(ctx)
}

func (n *Node) serveSync(string, []byte) ([]byte, error) {
	if n.wired.Load() { // else it holds no lease
		ctx, cancel := context.WithTimeout(n.running, shared.MaxStaleness)
		defer cancel()
		_ = n.syncSettings(ctx) // if this fails, the last renewal by the registry has expired
		n.blocker.AwaitDenied(ctx)
	}
	return nil, nil
}

// awaitRegistry keeps a node that has just joined, and so has no cached users, from accepting
// clients before it has the registry.
func (n *Node) awaitRegistry() error {
	servers := n.raft.Route(raftfsm.MetaGroup).Servers()
	votes := slices.ContainsFunc(servers, func(s raftfsm.Server) bool { return s.ID == n.raft.ID() && s.Voter })
	if votes || len(servers) > 0 && n.raft.Start() > 1 {
		return nil
	}
	for n.running.Err() == nil {
		ctx, cancel := context.WithTimeout(n.running, n.settings.RequestTimeout)
		_, err := n.raft.Group(raftfsm.MetaGroup).ReadIndex(ctx)
		cancel()
		if err == nil {
			return nil
		}
		select {
		case <-n.raft.Left():
			return ErrRemoved
		case <-n.running.Done():
		default:
			n.log.Warn("waiting for the cluster's users before accepting clients; the other nodes must be able to reach this node's peer address")
		}
	}
	return context.Cause(n.running)
}
