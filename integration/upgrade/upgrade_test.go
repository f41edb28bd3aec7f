package upgrade

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"coordd/integration/internal/build"
	"coordd/internal/features"
	"coordd/internal/testing/testrig/cluster"
	"coordd/resp"
)

// binaries are the paths of a released and the current server.
type binaries struct {
	build.Release
	old, new string
	advice   string // with which a new node refuses to run beside an old one
}

// releasesToRun leaves all but the latest release to make test-release, because each must be compiled.
func releasesToRun() []build.Release {
	all := build.Releases()
	if cluster.IsReleaseRun() {
		return all
	}
	return all[len(all)-1:]
}

func TestUpgrade(t *testing.T) {
	if testing.Short() {
		t.Skip("needs the releases from git history")
	}
	current := build.Current(t).Build(t)
	var later []string // the binaries through which a release upgrades node by node
	for _, release := range slices.Backward(releasesToRun()) {
		b := binaries{Release: release, old: release.Source(t).Build(t), new: current, advice: stopAllAdvice}
		b.runStopAll(t)
		if release.FeatureVersion < features.Oldest {
			b.runRefusals(t)
			path := append(slices.Clone(later), current)
			b.run(t, "RollingThroughLaterReleases", func(t *testing.T) { b.testRollingThrough(t, path) })
		} else {
			b.runMixed(t)
			held := b.heldAt(t, features.Oldest-1)
			held.runStopAll(t)
			held.runRefusals(t)
			held.run(t, "HeldByOneNode", func(t *testing.T) { held.testHeldByOneNode(t, b.old) })
		}
		if release.FeatureVersion >= features.V8 { // 0.8.0 runs beside all earlier releases
			later = slices.Insert(later, 0, b.old)
		}
	}
}

// run starts a subtest. The releases are not subtests of their own, so that their parallel tests overlap.
func (b binaries) run(t *testing.T, name string, test func(*testing.T)) {
	t.Run(b.Version+"/"+name, test)
}

func (b binaries) runStopAll(t *testing.T) {
	b.run(t, "StopAll", b.testStopAll)
	if b.FeatureVersion == features.V1 {
		b.run(t, "Reshard", b.testReshard)
	} else {
		b.run(t, "StopAllInFlight", b.testStopAllInFlight)
		b.run(t, "Restore", b.testRestore)
	}
	if b.FeatureVersion >= features.V5 {
		b.run(t, "RememberedPassword", b.testRememberedPassword)
	}
}

func (b binaries) runRefusals(t *testing.T) {
	b.run(t, "NewNodeRefused", b.testNewNodeRefused)
	b.run(t, "MissingMember", b.testMissingMember)
	b.run(t, "RemovedWhileDown", b.testRemovedWhileDown)
	b.run(t, "Daemon", b.testDaemon)
}

func (b binaries) runMixed(t *testing.T) {
	b.run(t, "RollingUnderLoad", b.testRollingUnderLoad)
	b.run(t, "RedisBenchmark", b.testRedisBenchmark)
	b.run(t, "Rollback", b.testRollback)
	b.run(t, "Journal", b.testJournal)
	b.run(t, "SnapshotsBothWays", b.testSnapshotsBothWays)
	b.run(t, "StoppedOldNodeHoldsVersion", b.testStoppedOldNodeHoldsVersion)
	b.run(t, "OldBinaryRefused", b.testOldBinaryRefused)
	b.run(t, "Placement", b.testPlacement)
	b.run(t, "Backups", b.testBackups)
	b.run(t, "NewNodeAcrossGroups", b.testNewNodeAcrossGroups)
}

// heldAt returns the release with a script for its binary, which holds an older feature version.
func (b binaries) heldAt(t *testing.T, version int) binaries {
	b.Version, b.FeatureVersion = fmt.Sprint(b.Version, "-at-", version), version
	script := filepath.Join(t.TempDir(), "coordd")
	if err := os.WriteFile(script, fmt.Appendf(nil, "#!/bin/sh\n%s exec '%s' \"$@\"\n", b.HoldVersion(), b.old), 0o755); err != nil {
		t.Fatal(err)
	}
	b.old, b.advice = script, fmt.Sprint("has max-feature-version ", version)
	return b
}

// startAllWith starts every node with binary. None may be running.
func startAllWith(t *testing.T, c *cluster.Cluster, binary string) {
	t.Helper()
	for _, n := range c.Nodes {
		n.Binary = binary
	}
	c.StartAll(t)
}

// restartWith stops a node gracefully and starts it with binary.
func restartWith(t *testing.T, n *cluster.Node, binary string) {
	t.Helper()
	n.Stop(t)
	startWith(t, n, binary)
}

func startWith(t *testing.T, n *cluster.Node, binary string) {
	t.Helper()
	n.Binary = binary
	n.Start(t)
	n.WaitReady(t)
}

func releaseVersion(t *testing.T, n *cluster.Node) {
	t.Helper()
	n.Env = nil
	do(t, n, "CONFIG SET max-feature-version 0")
}

// mustRun runs a subcommand of coordd that must succeed.
func mustRun(t *testing.T, binary string, args ...string) {
	t.Helper()
	stdout, stderr, code, err := cluster.Run(cluster.Spec{Path: binary, Args: args}, "", cluster.ReadyWithin)
	if err != nil || code != 0 {
		t.Fatalf("coordd %v: exit code %d, %v\n%s%s", args, code, err, stdout, stderr)
	}
}

// do runs a command, given as words separated by spaces, that must succeed.
func do(t *testing.T, n *cluster.Node, format string, args ...any) resp.Reply {
	t.Helper()
	return n.Do(t, strings.Fields(fmt.Sprintf(format, args...))...)
}

func raftStatus(t *testing.T, n *cluster.Node) cluster.Raft {
	t.Helper()
	status, err := n.Raft(1)
	if err != nil {
		t.Fatal(err)
	}
	return status
}
