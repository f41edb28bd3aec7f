package raftfsm

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/rpc"
)

// quietHeartbeat is long enough that a busy machine causes no election.
const quietHeartbeat = time.Second

func removeNode(t *testing.T, via *testNode, id string) error {
	return via.Remove(patientContext(t), id)
}

func requireLeft(t *testing.T, n *Node) {
	t.Helper()
	select {
	case <-n.Left():
	case <-time.After(patience):
		t.Fatal("the removed node does not know that it has left")
	}
}

func TestRemoveReturnsOnceTheNodeCanBeStopped(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	nodes := startCluster(t, 3, func(c *Config) { c.Groups = 2 })
	for _, group := range []uint32{MetaGroup, 1} {
		at := leaderOf(t, nodes, group)
		leader := nodes[at]
		nodes = slices.Delete(nodes, at, at+1)
		if err := removeNode(t, nodes[0], leader.ID()); err != nil {
			t.Fatal(err)
		}
		if slices.ContainsFunc(nodes[0].routes.All(), func(r *Route) bool { return cluster.HasServer(r.Servers(), leader.ID()) }) {
			t.Fatal("Remove returned while the node was in a configuration")
		}
		leader.stop()
		propose(t, nodes[0], "k w")
	}
}

func TestRemoveRefusesToLoseTheQuorum(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	nodes := startCluster(t, 3, nil)
	dead := nodes[2].ID()
	nodes[2].stop()
	for i := range 2 { // through the leader and through the follower
		err := removeNode(t, nodes[i], nodes[1-i].ID())
		if !errors.Is(err, ErrQuorumLoss) || !strings.Contains(err.Error(), dead) {
			t.Fatalf("got %v, want a refusal that names %s", err, dead)
		}
	}
	if removed := nodes[0].Removed(); len(removed) != 0 {
		t.Fatalf("refused removals left tombstones: %v", removed)
	}
	if err := errors.Join(removeNode(t, nodes[0], dead), removeNode(t, nodes[0], nodes[1].ID())); err != nil {
		t.Fatal(err)
	}
	propose(t, nodes[0], "k w")
}

// With one of four nodes dead, either of two removals is safe, but not both.
func TestConcurrentRemovalsKeepTheQuorum(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	nodes := startCluster(t, 4, func(c *Config) { c.HeartbeatTimeout = quietHeartbeat })
	nodes[3].stop()
	var errs [2]error
	var wg sync.WaitGroup
	for i := range errs {
		wg.Go(func() { errs[i] = removeNode(t, nodes[2], nodes[i].ID()) })
	}
	wg.Wait()
	if !slices.Contains(errs[:], nil) || !errors.Is(errors.Join(errs[:]...), ErrQuorumLoss) {
		t.Fatalf("got %v, want one success and one refusal", errs)
	}
	propose(t, nodes[2], "k w")
}

func TestUncheckedRemovalWaitsUntilItIsSafe(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	var log journal
	nodes := startCluster(t, 3, func(c *Config) { c.Log = slog.New(slog.NewTextHandler(&log, nil)) })
	dead := nodes[2].ID()
	nodes[2].stop()
	setRegistry(t, nodes[0], "gone/"+nodes[1].ID(), "removed") // as release 0.1.0 does, without a quorum check
	testwait.Until(t, "the leader postpones the removal", func() bool { return strings.Contains(log.String(), "keeps its vote for now: "+ErrQuorumLoss.Error()) })
	_, err := nodes[1].peers.Call(nodes[0].self, rpc.HasLeft, nil, patience)
	select {
	case <-nodes[1].Left():
		err = nil
	default:
	}
	if err == nil {
		t.Fatal("a node that the quorum needs would exit")
	}
	propose(t, nodes[0], "k w")
	if err := removeNode(t, nodes[0], dead); err != nil {
		t.Fatal(err)
	}
	requireLeft(t, nodes[1].Node)
}

func TestUncommittedRemovalDoesNotCount(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	nodes, logOf := startBreakable(t, func(c *Config) { c.HeartbeatTimeout = quietHeartbeat })
	at := leaderOf(t, nodes, 1)
	g, target := nodes[at].Group(1), nodes[(at+1)%3].ID()
	// The remaining follower confirms reads but acknowledges no entry.
	gate := make(chan struct{})
	logOf(nodes[(at+2)%3]).hang.Store(&gate)
	defer close(gate)
	g.replica.Raft.RemoveServer(raft.ServerID(target), 0, patience)
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	for ; ctx.Err() == nil; time.Sleep(cluster.RetryDelay) {
		if g.local.Reads.CommittedWithout(ctx, target) {
			t.Fatal("a configuration that only the leader has acknowledged counts as committed")
		}
	}
}
