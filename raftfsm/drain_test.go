package raftfsm

import (
	"errors"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/raftfsm/internal/storage"
)

// drainNode repeats the request, which is refused while the other nodes are slow to answer.
func drainNode(t *testing.T, via *testNode, id string) {
	t.Helper()
	testwait.Until(t, "the node is drained", func() bool { return via.Drain(patientContext(t), id) == nil })
}

func leadsAll(n *testNode) bool {
	return !slices.ContainsFunc(n.host.all(), func(g *Group) bool { return !g.Leads() })
}

func TestDrainLeavesOneEligibleNode(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	nodes := startCluster(t, 3, func(c *Config) { c.Groups = 2 })
	drainNode(t, nodes[0], nodes[0].ID())
	var racing sync.WaitGroup
	for _, n := range nodes[1:] {
		racing.Go(func() { _ = n.Drain(patientContext(t), n.ID()) })
	}
	racing.Wait()
	second, last := nodes[1], nodes[2]
	if last.IsDrained(last.ID()) {
		second, last = last, second
	}
	drainNode(t, last, second.ID())
	testwait.Until(t, "the last node leads every group", func() bool { return leadsAll(last) })

	if err := second.Drain(patientContext(t), last.ID()); !errors.Is(err, ErrNoEligibleLeader) {
		t.Fatalf("draining the last node: %v", err)
	}
	testwait.Until(t, "removal is refused", func() bool { return errors.Is(last.Leave(patientContext(t)), ErrNoEligibleLeader) })
	for _, g := range last.host.all() {
		if g.leadership.Rotate() == nil {
			t.Fatalf("group %d was offered to a drained node", g.ID)
		}
	}

	last.Abort()
	last.stop()
	propose(t, second, "k only-drained-nodes-are-up")
	last = start(t, last.cfg)
	testwait.Until(t, "the drained nodes hand over", func() bool { return leadsAll(last) })

	if err := last.Undrain(patientContext(t), second.ID()); err != nil {
		t.Fatal(err)
	}
	testwait.Until(t, "the undrained node leads", func() bool { return second.Group(1).Leads() || last.Transfer(patientContext(t), 1) == nil })
}

func TestDrainedNodeWithTheOnlyCompleteLog(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	nodes := startCluster(t, 3, nil)
	drainNode(t, nodes[1], nodes[0].ID())
	testwait.Until(t, "the drain is on disk", func() bool { return storage.Exists(filepath.Join(nodes[0].cfg.Dir, "drained")) })
	nodes[2].stop()
	propose(t, nodes[1], "k w")
	nodes[0].stop()
	nodes[1].stop()

	if !start(t, nodes[0].cfg).drain.Active() {
		t.Fatal("the node does not know before the first election that it is drained")
	}
	behind := start(t, nodes[2].cfg)
	testwait.Until(t, "the other node takes over", func() bool { return leadsAll(behind) })
	if got := read(t, behind, "k"); !slices.Equal(got, []string{"w"}) {
		t.Fatalf("got %q", got)
	}
}
