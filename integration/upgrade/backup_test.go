package upgrade

import (
	"path/filepath"
	"strings"
	"testing"

	"coordd/internal/testing/testrig/cluster"
)

// testRestore restores the release's backup.
func (b binaries) testRestore(t *testing.T) {
	t.Parallel()
	options := cluster.Options{Binary: b.old, Nodes: 1, Args: []string{"--groups", "2"}}
	old := cluster.Start(t, options).Nodes[0]
	data := b.writeDataset(t, old, "{saved}")
	restored := cluster.New(t, options).Nodes[0]
	mustRun(t, b.new, "restore", "--dir", restored.Dir, backUp(t, old))
	startWith(t, restored, b.new)
	data.verify(t, restored)
	data.resume(t, restored)
}

func backUp(t *testing.T, n *cluster.Node) string {
	file := filepath.Join(t.TempDir(), "backup")
	mustRun(t, n.Binary, "backup", "--addr", n.Addr, file)
	return file
}

// testBackups restores each binary's backup with the other one.
func (b binaries) testBackups(t *testing.T) {
	t.Parallel()
	start := func(binary, backup string) *cluster.Cluster {
		c := cluster.New(t, cluster.Options{Binary: binary, Nodes: 1, Args: []string{"--groups", "2"}})
		n := c.Nodes[0]
		n.Env = []string{b.HoldVersion()}
		if backup != "" {
			mustRun(t, binary, "restore", "--dir", n.Dir, backup)
		}
		c.StartAll(t)
		return c
	}
	old := start(b.old, "").Nodes[0]
	data := b.writeDataset(t, old, "{saved}")

	c := start(b.new, backUp(t, old))
	n := c.Nodes[0]
	data.verify(t, n)
	data.verify(t, start(b.old, backUp(t, n)).Nodes[0])

	releaseVersion(t, n)
	c.WaitUpgraded(t)
	stdout, stderr, code, err := cluster.Run(cluster.Spec{Path: b.old, Args: []string{"restore", "--dir", t.TempDir(), backUp(t, n)}}, "", cluster.ReadyWithin)
	if err != nil || code == 0 || !strings.Contains(stderr, "feature version") {
		t.Errorf("the release's restore of a newer backup: exit code %d, %v\n%s%s", code, err, stdout, stderr)
	}
	data.resume(t, n)
}
