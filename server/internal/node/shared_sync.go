package node

import (
	"context"
	"slices"
	"time"

	"coordd/raftfsm"
)

// The registry and the data groups share no order, so a lease makes a change of users take
// effect before any later command: a node acts only on users confirmed within maxACLStaleness,
// and a change is acknowledged once the other nodes have applied it or that time has passed.
const maxACLStaleness = time.Second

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

func (n *Node) caughtUp() bool {
	last := n.lastSync.Load()
	return last != nil && time.Since(*last) < maxACLStaleness
}

// ensureCaughtUp waits until the ACLs are within maxACLStaleness. It only blocks after a
// pause or partition.
func (n *Node) ensureCaughtUp(ctx context.Context) error {
	if !n.caughtUp() {
		return n.catchUp(ctx)
	}
	return nil
}

// stayCaughtUp runs periodically so that ensureCaughtUp need not block.
func (n *Node) stayCaughtUp() {
	ctx, cancel := context.WithTimeout(n.running, maxACLStaleness)
	defer cancel()
	_ = n.catchUp(ctx) // on failure the next command retries
}

func (n *Node) catchUp(ctx context.Context) error {
	now := time.Now()
	if err := n.syncSettings(ctx); err != nil {
		return err
	}
	n.lastSync.Store(&now)
	return nil
}

// catchUpForRead is ensureCaughtUp for a consistent read. Before the migration, the read
// index of the first group covers the users.
func (n *Node) catchUpForRead(ctx context.Context) error {
	if n.caughtUp() || n.settings.Reads == "stale" || !n.usesRegistry() {
		return nil
	}
	return n.catchUp(ctx)
}

// catchUpForEffects keeps a node that returns from a pause from delivering messages to a
// revoked user. It delays apply, so it tries only once each time the lease expires.
func (n *Node) catchUpForEffects() {
	last := n.lastSync.Load()
	if last != nil && !n.caughtUp() && n.usesRegistry() && n.shared.triedAfter.Load() != last {
		n.stayCaughtUp()
		n.shared.triedAfter.Store(last)
	}
}

// syncPeers makes the other nodes apply a change, or outwaits their leases. It does not wait
// for a node whose connection fails.
func (n *Node) syncPeers() {
	ctx, cancel := context.WithTimeout(n.running, maxACLStaleness)
	defer cancel()
	n.raft.QueryPeers(ctx, syncQuery, nil, nil) // a node that seems down may just have returned
}

func (n *Node) serveSync(string, []byte) ([]byte, error) {
	if n.wired.Load() { // else it holds no lease
		n.stayCaughtUp()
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
