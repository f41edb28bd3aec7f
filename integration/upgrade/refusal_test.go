package upgrade

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"coordd/internal/features"
	"coordd/internal/testing/testrig/cluster"
)

const stopAllAdvice = "stop all nodes and then start them with this binary, or first take them one by one to 0.8.0, if they are older, and then to 0.9.0"

// requireRefusal starts a node with binary, which must exit with some advice.
func requireRefusal(t *testing.T, n *cluster.Node, binary, advice string) {
	t.Helper()
	logged := len(n.Log())
	n.Binary = binary
	n.Start(t)
	requireExit(t, n, logged, advice)
}

// requireExit waits for a node to fail with some advice, in what it has logged after so many bytes.
func requireExit(t *testing.T, n *cluster.Node, logged int, advice string) {
	t.Helper()
	code, err := n.Process().ExitCode(cluster.ReadyWithin)
	if output := n.Log()[logged:]; err != nil || code == 0 || !strings.Contains(output, advice) {
		t.Fatalf("%s: exit code %d (%v), want a failure that says %q:\n%s", n.Name, code, err, advice, output)
	}
}

// snapshotsAndLogs returns the sizes of the files that hold a node's data.
func snapshotsAndLogs(t *testing.T, n *cluster.Node) map[string]int64 {
	t.Helper()
	sizes := map[string]int64{}
	err := fs.WalkDir(os.DirFS(n.Dir), ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || !strings.HasSuffix(path, ".wal") && !strings.Contains(path, "/snapshots/") {
			return err
		}
		info, err := entry.Info()
		if err == nil {
			sizes[path] = info.Size()
		}
		return err
	})
	if err != nil || len(sizes) == 0 {
		t.Fatalf("%s has no data: %v", n.Name, err)
	}
	return sizes
}

// testNewNodeRefused brings the new binary among the release's nodes in every way.
func (b binaries) testNewNodeRefused(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Binary: b.old, Args: []string{"--groups", "2"}})
	first, member := c.Nodes[0], c.Nodes[1]
	data := b.writeDataset(t, first, "{kept}")

	t.Log("as a member")
	member.Kill(t)
	before := snapshotsAndLogs(t, member)
	requireRefusal(t, member, b.new, b.advice)
	if after := snapshotsAndLogs(t, member); !maps.Equal(after, before) {
		t.Errorf("the refused node has changed its files from %v to %v", before, after)
	}
	startWith(t, member, b.old)
	data.verify(t, member)

	t.Log("as a joining node")
	joiner := c.Add(t)
	requireRefusal(t, joiner, b.new, b.advice)
	if status := raftStatus(t, first); len(status.Voters) != 3 || len(status.Nonvoters) != 0 {
		t.Fatalf("the new binary was admitted: %+v", status)
	}
	startWith(t, joiner, b.old)
	data.verify(t, joiner)

	t.Log("at a bootstrap")
	founders := cluster.New(t, cluster.Options{Binary: b.old})
	founders.Nodes[0].Start(t)
	requireRefusal(t, founders.Nodes[1], b.new, b.advice)
	founders.Nodes[1].Binary = b.old
	founders.StartAll(t)
}

// testMissingMember upgrades a majority, which must wait, and be able to go back.
func (b binaries) testMissingMember(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Binary: b.old, Args: []string{"--groups", "2"}})
	data := b.writeDataset(t, c.Nodes[0], "{kept}")
	awaitRegistry(t, c)
	missing := c.Nodes[2]
	startOthers := func() (logged []int) {
		c.KillAll(t)
		for _, n := range c.Others(missing) {
			logged, n.Binary = append(logged, len(n.Log())), b.new
			n.Start(t)
		}
		for i, n := range c.Others(missing) {
			awaitWarningAbout(t, n, logged[i], missing)
		}
		return logged
	}

	t.Log("it returns with the old binary")
	logged := startOthers()
	missing.Start(t)
	for i, n := range c.Others(missing) {
		requireExit(t, n, logged[i], b.advice)
	}
	startAllWith(t, c, b.old)
	c.RequireFeatureVersion(t, b.FeatureVersion)
	data.verify(t, c.Nodes[0])

	t.Log("it returns with the new binary")
	startOthers()
	joiner := c.Add(t)
	joiner.Binary = b.new
	joiner.Start(t)
	cluster.Poll(t, cluster.ReadyWithin, "a joining node to be told of the upgrade", func() error {
		if log := joiner.Log(); !strings.Contains(log, "until its upgrade has finished") {
			return fmt.Errorf("the log has:\n%s", log)
		}
		return nil
	})
	startAllWith(t, c, b.new)
	c.WaitUpgraded(t)
	for _, n := range c.Nodes {
		data.verify(t, n)
	}
	c.RequireEqual(t, 1)
}

// awaitRegistry waits until the meta group has registered every node. The data groups may serve before that, but a
// cluster whose meta group has committed nothing is still being founded, and has no old version to keep.
func awaitRegistry(t *testing.T, c *cluster.Cluster) {
	t.Helper()
	cluster.Poll(t, cluster.ReadyWithin, "every node to be registered", func() error {
		nodes, err := c.Nodes[0].Try("CLUSTER", "NODES")
		for _, n := range c.Nodes {
			if err == nil && !strings.Contains(nodes.Str, n.Addr+"@") {
				err = fmt.Errorf("CLUSTER NODES has no %s:\n%s", n.Addr, nodes.Str)
			}
		}
		return err
	})
}

// awaitWarningAbout waits until a node names the member that it waits for, and requires that it takes no clients.
func awaitWarningAbout(t *testing.T, n *cluster.Node, logged int, missing *cluster.Node) {
	t.Helper()
	names := func(line string) bool {
		return strings.Contains(line, "the upgrade is waiting") && strings.Contains(line, missing.PeerAddr)
	}
	cluster.Poll(t, cluster.ReadyWithin, n.Name+" to name the missing member", func() error {
		if log := n.Log()[logged:]; !slices.ContainsFunc(strings.Split(log, "\n"), names) {
			return fmt.Errorf("the log has:\n%s", log)
		}
		return nil
	})
	if reply, err := n.Try("PING"); err == nil {
		t.Errorf("%s answers %v while it waits", n.Name, reply)
	}
}

// testHeldByOneNode has one node keep a rollback window, which the new binary cannot. The others run the binary unheld.
func (b binaries) testHeldByOneNode(t *testing.T, unheld string) {
	t.Parallel()
	c := cluster.New(t, cluster.Options{Binary: unheld})
	holder, member := c.Nodes[0], c.Nodes[1]
	holder.Binary = b.old
	c.StartAll(t)
	data := b.writeDataset(t, holder, "kept")

	member.Stop(t)
	requireRefusal(t, member, b.new, b.advice)
	member.Env = []string{b.HoldVersion()}
	requireRefusal(t, member, b.new, fmt.Sprint("must be 0, or at least ", features.Oldest))
	member.Env = nil
	startWith(t, member, unheld)
	c.RequireFeatureVersion(t, b.FeatureVersion)

	joiner := c.Add(t)
	joiner.Args[len(joiner.Args)-1] = member.PeerAddr // a node that does not hold the version itself
	requireRefusal(t, joiner, b.new, fmt.Sprintf("the cluster of %s is at feature version %d", member.PeerAddr, b.FeatureVersion))
	if status := raftStatus(t, member); len(status.Voters) != 3 || len(status.Nonvoters) != 0 {
		t.Fatalf("the new binary was admitted: %+v", status)
	}
	listPools := cluster.Spec{Path: b.new, Args: []string{"pool", "list"}, Env: []string{"COORDD_ADDR=" + member.Addr}}
	if _, stderr, code, err := cluster.Run(listPools, "", cluster.ReadyWithin); code == 0 || !strings.Contains(stderr, b.advice) {
		t.Errorf("the command line: exit code %d (%v): %s", code, err, stderr)
	}
	requireOnlyWorkersRefused(t, member)

	releaseVersion(t, holder)
	restartWith(t, member, b.new)
	c.RequireFeatureVersion(t, features.Oldest)
	startWith(t, joiner, b.new)
	data.verify(t, member)
	data.verify(t, joiner)
}

// testRemovedWhileDown starts a node that has missed its removal, and so never learns of the upgrade.
// The others stop as soon as the removal is acknowledged. With 0.1.0 the node is then still in their groups.
func (b binaries) testRemovedWhileDown(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Binary: b.old, Args: []string{"--groups", "2"}})
	data := b.writeDataset(t, c.Nodes[0], "{kept}")
	removed := c.Nodes[2]
	id := do(t, removed, "CLUSTER MYID").Str
	removed.Kill(t)
	c.Nodes = c.Others(removed)
	do(t, c.Leader(t), "CLUSTER FORGET %s", id)
	c.KillAll(t)
	startAllWith(t, c, b.new)
	data.verify(t, c.Nodes[0])

	removed.Binary = b.new
	removed.Start(t)
	if code, err := removed.Process().ExitCode(cluster.ReadyWithin); code != 0 || err != nil || !strings.Contains(removed.Log(), "this node was removed") {
		t.Errorf("exit code %d (%v):\n%s", code, err, removed.Log())
	}
}

// testDaemon starts the nodes one after another, as a script would. The first has no --join.
func (b binaries) testDaemon(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Binary: b.old})
	data := b.writeDataset(t, c.Nodes[0], "{kept}")
	c.RequireFeatureVersion(t, b.FeatureVersion) // by then group 0 has entries, as in any cluster that is not brand new
	c.KillAll(t)
	first, pidFile := c.Nodes[0], filepath.Join(t.TempDir(), "pid")
	t.Cleanup(func() {
		content, _ := os.ReadFile(pidFile)
		if pid, err := strconv.Atoi(strings.TrimSpace(string(content))); err == nil {
			syscall.Kill(pid, syscall.SIGKILL)
		}
	})
	mustRun(t, b.new, "serve", "--addr", first.Addr, "--peer-addr", first.PeerAddr, "--dir", first.Dir, "--daemonize", "yes", "--pidfile", pidFile)
	c.Nodes = c.Others(first)
	startAllWith(t, c, b.new)
	data.verify(t, c.Nodes[0])
}
