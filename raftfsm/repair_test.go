package raftfsm

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/raftfsm/internal/cluster"
)

// loseVolume stops a node and returns its configuration with self-repair and an empty directory.
func loseVolume(t *testing.T, n *testNode) Config {
	n.stop()
	cfg := n.cfg
	cfg.Dir, cfg.SelfRepair = t.TempDir(), true
	return cfg
}

func awaitVoter(t *testing.T, n *testNode, voters int) {
	t.Helper()
	testwait.Until(t, "the node votes in every group", func() bool {
		return !slices.ContainsFunc(n.host.all(), func(g *Group) bool {
			all := g.replica.Voters()
			return len(all) != voters || len(cluster.Without(all, n.ID())) == voters
		})
	})
}

func TestSelfRepair(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	nodes := startCluster(t, 3, nil)
	propose(t, nodes[0], "k w")
	old := nodes[0].ID()
	drainNode(t, nodes[1], old)
	cfg := loseVolume(t, nodes[0])

	plain := cfg
	plain.SelfRepair = false
	if _, err := tryStart(t, plain); err == nil || !strings.Contains(err.Error(), "--self-repair yes") {
		t.Fatalf("without self-repair: %v", err)
	}
	n := start(t, cfg)
	awaitVoter(t, n, 3)
	testwait.Until(t, "the new node has inherited the drain", func() bool { return n.registry.IsRemoved(old) && n.IsDrained(n.ID()) })
	if got := read(t, n, "k"); !slices.Equal(got, []string{"w"}) {
		t.Fatalf("got %q", got)
	}
}

func TestSelfRepairWithoutJoinList(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	nodes := startCluster(t, 3, nil)
	cfg := loseVolume(t, nodes[0])
	cfg.BootstrapExpect, cfg.Join = 1, nil
	if n := start(t, cfg); n.Cluster() != nodes[1].Cluster() {
		t.Fatal("the node bootstrapped a second cluster")
	}
}

// startWaiting opens a node that must still be waiting when the test ends.
func startWaiting(t *testing.T, cfg Config, reason string) (logged func() bool) {
	log, done := new(journal), make(chan struct{})
	cfg.Log = slog.New(slog.NewTextHandler(log, nil))
	cfg.NewMachine = func(uint32, int) Machine { return newToy() }
	go func() {
		defer close(done)
		n, err := Open(t.Context(), cfg)
		if !errors.Is(err, context.Canceled) {
			t.Errorf("the node did not wait: %v", err)
		}
		if err == nil {
			_ = n.Close()
		}
	}()
	t.Cleanup(func() { <-done })
	return func() bool { return strings.Contains(log.String(), reason) }
}

func TestSelfRepairWaitsWithoutQuorum(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	nodes := startCluster(t, 3, nil)
	a, b := loseVolume(t, nodes[0]), loseVolume(t, nodes[1])
	first, second := startWaiting(t, a, "no quorum"), startWaiting(t, b, "no quorum")
	testwait.Until(t, "the reason is logged", func() bool { return first() || second() })
}

func TestSelfRepairKeepsALiveMember(t *testing.T) {
	nodes := startCluster(t, 3, nil)
	for _, live := range nodes[:2] {
		duplicate := Member{ID: strings.Repeat("0", 40), PeerAddr: live.cfg.PeerAdvertise}
		testwait.Until(t, "the replacement is refused", func() bool {
			err := askToJoin(nodes[0], duplicate, true)
			return err != nil && strings.Contains(err.Error(), "still running")
		})
	}
}
