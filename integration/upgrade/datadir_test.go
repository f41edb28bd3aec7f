package upgrade

import (
	"testing"

	"coordd/internal/testing/testrig/cluster"
)

var logStores = []string{"wal", "bolt"}

func (b binaries) testRollback(t *testing.T) {
	t.Parallel()
	for _, logStore := range logStores {
		t.Run(logStore, func(t *testing.T) {
			c := cluster.Start(t, cluster.Options{Binary: b.old, Nodes: 1, Args: []string{"--raft-log", logStore}})
			n := c.Nodes[0]
			data := b.writeSnapshotAndTail(t, n, "old")
			n.Env = []string{b.HoldVersion()}
			crashAndVerify(t, n, b.new, data)
			data = append(data, b.writeSnapshotAndTail(t, n, "new")...)
			c.RequireFeatureVersion(t, b.FeatureVersion)
			crashAndVerify(t, n, b.old, data)
		})
	}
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
	openAndVerify(t, n, binary, data)
}

func openAndVerify(t *testing.T, n *cluster.Node, binary string, data []*dataset) {
	t.Helper()
	mustRun(t, binary, "check", n.Dir)
	startWith(t, n, binary)
	for _, d := range data {
		d.verify(t, n)
	}
}
