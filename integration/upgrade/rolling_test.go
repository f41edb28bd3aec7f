package upgrade

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"coordd/integration/internal/load"
	"coordd/internal/testing/testrig/cluster"
)

// A loadedCluster has clients on every node. The workload reports any error on a node
// that is not being restarted, and any history that is not linearizable.
type loadedCluster struct {
	*cluster.Cluster
	load *load.Workload
}

func startLoaded(t *testing.T, binary string) loadedCluster {
	c := cluster.Start(t, cluster.Options{Binary: binary, Args: []string{"--snapshot-entries", "500"}})
	w := load.Start(t, 1, nil, c.Nodes[0].Addr, c.Nodes[1].Addr, c.Nodes[2].Addr)
	t.Cleanup(func() {
		verdict := w.Finish()
		for _, fault := range verdict.Faults {
			t.Error(fault)
		}
		t.Logf("operations checked: %v", verdict.Judged)
	})
	w.ProbeOutages()
	w.Join(load.Crews()...)
	return loadedCluster{c, w}
}

// serve waits until every node has served more requests, then compares the replicas.
func (c loadedCluster) serve(t *testing.T) {
	t.Helper()
	for i, n := range c.Nodes {
		want := c.load.Done(i) + 100
		cluster.Poll(t, time.Minute, n.Name+" to serve clients", func() error {
			if done := c.load.Done(i); done < want {
				return fmt.Errorf("%d of %d requests", done, want)
			}
			return nil
		})
	}
	c.load.Hold()
	defer c.load.Release()
	c.RequireEqual(t, 1)
}

func (c loadedCluster) switchTo(t *testing.T, binary string, nodes ...int) {
	t.Helper()
	for _, i := range nodes {
		c.load.Board.Begin(i, true)
		restartWith(t, c.Nodes[i], binary)
		c.load.Board.End(i, true)
		c.serve(t)
	}
}

// lead makes a node the leader. That pauses the other follower, which is a fault until it has caught
// up: on a fast machine it misses enough entries to need a snapshot.
func (c loadedCluster) lead(t *testing.T, n *cluster.Node) {
	t.Helper()
	leader := c.Leader(t)
	if leader == n {
		c.serve(t)
		return
	}
	paused := slices.IndexFunc(c.Nodes, func(other *cluster.Node) bool { return other != n && other != leader })
	c.load.Board.Begin(paused, false)
	c.MakeLeader(t, n)
	c.Nodes[paused].Do(t, "DBSIZE")
	c.load.Board.End(paused, false)
	c.serve(t)
}

func (b binaries) testRollingUnderLoad(t *testing.T) {
	c := startLoaded(t, b.old)
	first, last := c.Nodes[0], c.Nodes[2]
	first.Env = []string{b.HoldVersion()}
	c.serve(t)

	t.Log("upgrading, with a new and an old leader at each step")
	for i := range 2 {
		c.switchTo(t, b.new, i)
		for _, leader := range []*cluster.Node{first, last} {
			c.lead(t, leader)
		}
	}
	c.switchTo(t, b.new, 2)
	c.RequireFeatureVersion(t, b.FeatureVersion)

	t.Log("rolling back")
	c.switchTo(t, b.old, 2, 1, 0)

	t.Log("upgrading without the hold")
	first.Env = nil
	c.switchTo(t, b.new, 0, 1, 2)
	c.WaitUpgraded(t)
	c.serve(t)
}

func (b binaries) testRollingThrough(t *testing.T, path []string) {
	c := startLoaded(t, b.old)
	c.serve(t)
	for _, binary := range path {
		c.switchTo(t, binary, 0, 1, 2)
		c.WaitUpgraded(t)
	}
	c.serve(t)
}

func (b binaries) testSnapshotsBothWays(t *testing.T) {
	t.Parallel()
	for name, run := range map[string]struct{ sender, receiver string }{"OldToNew": {b.old, b.new}, "NewToOld": {b.new, b.old}} {
		t.Run(name, func(t *testing.T) {
			c := cluster.New(t, cluster.Options{Binary: run.sender, Args: []string{"--snapshot-entries", "100"}})
			receiver := c.Nodes[2]
			receiver.Binary = run.receiver
			c.StartAll(t)
			receiver.Stop(t)

			leader := c.Leader(t)
			data := b.writeDataset(t, leader, "sent")
			for _, sender := range c.Others(receiver) {
				compactLog(t, sender)
			}
			startWith(t, receiver, run.receiver)
			data.verify(t, receiver)

			// Both binaries must also apply the same entries in the same way.
			b.writeDataset(t, receiver, "mixed").verify(t, leader)
			c.RequireEqual(t, 1)
		})
	}
}

// A node computes the writes of a command across groups itself, so the old nodes must understand its result.
func (b binaries) testNewNodeAcrossGroups(t *testing.T) {
	t.Parallel()
	const groups = 4
	c := cluster.Start(t, cluster.Options{Binary: b.old, Args: []string{"--groups", fmt.Sprint(groups)}})
	c.WaitUpgraded(t)
	upgraded := c.Nodes[0]
	restartWith(t, upgraded, b.new)
	data := b.writeDataset(t, upgraded, "{across}")
	for group := range groups {
		c.RequireEqual(t, group+1)
	}
	restartWith(t, upgraded, b.old)
	data.verify(t, upgraded)
}

// compactLog writes until the entries applied so far have left the node's log.
func compactLog(t *testing.T, n *cluster.Node) {
	t.Helper()
	applied := raftStatus(t, n).Applied
	cluster.Poll(t, time.Minute, "log compaction", func() error {
		for range 50 {
			do(t, n, "INCR filler")
		}
		if first := raftStatus(t, n).FirstLog; first <= applied {
			return fmt.Errorf("the log starts at %d, want above %d", first, applied)
		}
		return nil
	})
}
