package raftfsm

import (
	"errors"
	"slices"
	"testing"

	"github.com/hashicorp/raft"

	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/raftfsm/internal/storage"
)

// startUnknown starts a node that was told that it may join a cluster, and that no
// configuration has yet.
func startUnknown(t *testing.T, addr, cluster string) *testNode {
	t.Helper()
	cfg := testConfig(t, t.TempDir(), addr)
	f, err := storage.OpenDir(cfg.Dir)
	if err != nil {
		t.Fatal(err)
	}
	err = f.Update(func(nf *storage.NodeFile) { nf.Cluster, nf.Groups = cluster, 1 })
	if err = errors.Join(err, f.Close()); err != nil {
		t.Fatal(err)
	}
	return start(t, cfg)
}

// TestANewNodeDoesNotVoteForTheOldOne: of three nodes two have acknowledged a write; one
// of them is lost for good, and a new node runs at its address before the others'
// configurations know of it. With the third, which was away, it must not make a majority.
func TestANewNodeDoesNotVoteForTheOldOne(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	nodes := startCluster(t, 3, nil)
	propose(t, nodes[0], "k before")
	at := leaderOf(t, nodes, 1)
	has, lost, behind := nodes[at], nodes[(at+1)%3], nodes[(at+2)%3]
	behind.stop()
	propose(t, has, "k acknowledged")
	cluster := has.Cluster()
	has.stop()
	lost.stop()

	startUnknown(t, lost.cfg.PeerAddr, cluster)
	back := start(t, behind.cfg)
	testwait.Until(t, "the one that was away has stood for election", func() bool {
		return back.Group(1).replica.Raft.State() != raft.Follower
	})
	if got := read(t, start(t, has.cfg), "k"); !slices.Equal(got, []string{"before", "acknowledged"}) {
		t.Errorf("of what was acknowledged %q is left", got)
	}
}
