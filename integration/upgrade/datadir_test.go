package upgrade

import (
	"testing"

	"coordd/internal/testing/testrig/cluster"
)

// onEachLogStore runs a test on a single node of the release, with a dataset in its snapshot and one in its log.
func (b binaries) onEachLogStore(t *testing.T, test func(*testing.T, *cluster.Cluster, []*dataset)) {
	t.Parallel()
	for _, logStore := range []string{"wal", "bolt"} {
		t.Run(logStore, func(t *testing.T) {
			c := cluster.Start(t, cluster.Options{Binary: b.old, Nodes: 1, Args: []string{"--raft-log", logStore}})
			test(t, c, b.writeSnapshotAndTail(t, c.Nodes[0], "old"))
		})
	}
}

func (b binaries) testDataDirectory(t *testing.T) {
	b.onEachLogStore(t, func(t *testing.T, c *cluster.Cluster, data []*dataset) {
		n := c.Nodes[0]
		crashAndVerify(t, n, b.new, data)
		c.WaitUpgraded(t)
		crashAndVerify(t, n, b.new, data) // replays the old entries, then the raise
		do(t, n, "SAVE")
		crashAndVerify(t, n, b.new, data)
		for _, d := range data {
			d.resume(t, n)
		}
	})
}

func (b binaries) testRollback(t *testing.T) {
	b.onEachLogStore(t, func(t *testing.T, c *cluster.Cluster, data []*dataset) {
		n := c.Nodes[0]
		n.Env = []string{b.HoldVersion()}
		crashAndVerify(t, n, b.new, data)
		data = append(data, b.writeSnapshotAndTail(t, n, "new")...)
		c.RequireFeatureVersion(t, b.FeatureVersion)
		crashAndVerify(t, n, b.old, data)
	})
}

// writeSnapshotAndTail leaves one dataset in a snapshot and another only in the log.
func (b binaries) writeSnapshotAndTail(t *testing.T, n *cluster.Node, name string) []*dataset {
	t.Helper()
	saved := b.writeDataset(t, n, name+"_snapshot")
	before := raftStatus(t, n).Applied
	do(t, n, "SAVE")
	after := raftStatus(t, n).Applied
	tail := b.writeDataset(t, n, name+"_tail")
	if index := raftStatus(t, n).Snapshot; index < before || index > after {
		t.Fatalf("snapshot at index %d, want %d to %d", index, before, after)
	}
	return []*dataset{saved, tail}
}

// crashAndVerify kills the node, then checks and opens its data directory with binary.
func crashAndVerify(t *testing.T, n *cluster.Node, binary string, data []*dataset) {
	t.Helper()
	n.Kill(t)
	mustRun(t, binary, "check", n.Dir)
	startWith(t, n, binary)
	for _, d := range data {
		d.verify(t, n)
	}
}
