package upgrade

import (
	"fmt"
	"strings"
	"testing"

	"coordd/integration/internal/build"
	"coordd/internal/features"
	"coordd/internal/testing/testrig/cluster"
	"coordd/resp"
)

// binaries are the paths of a released and the current server, and of the latest release.
type binaries struct {
	build.Release
	old, new, latest string
}

// releasesToRun leaves most releases to make test-release, because each must be compiled.
func releasesToRun() []build.Release {
	all := build.Releases()
	if cluster.IsReleaseRun() {
		return all
	}
	return []build.Release{all[0], all[len(all)-1]}
}

func TestUpgrade(t *testing.T) {
	if testing.Short() {
		t.Skip("needs the releases from git history")
	}
	releases := releasesToRun()
	current, latest := build.Current(t).Build(t), releases[len(releases)-1].Source(t).Build(t)
	for _, release := range releases {
		b := binaries{release, release.Source(t).Build(t), current, latest}
		// The releases are not subtests of their own, so that their parallel tests overlap.
		run := func(name string, test func(*testing.T)) { t.Run(release.Version+"/"+name, test) }
		run("DataDirectory", b.testDataDirectory)
		run("StopAll", b.testStopAll)
		if release.FeatureVersion == features.V1 {
			run("Reshard", b.testReshard)
		} else {
			run("StopAllInFlight", b.testStopAllInFlight)
			run("Restore", b.testRestore)
		}
		if release.FeatureVersion >= features.V5 {
			run("RememberedPassword", b.testRememberedPassword)
		}
		if release.FeatureVersion < features.Oldest {
			run("NewNodeRefused", b.testNewNodeRefused)
			run("MissingMember", b.testMissingMember)
			run("RemovedWhileDown", b.testRemovedWhileDown)
			run("Daemon", b.testDaemon)
			run("RollingThroughLatest", b.testRollingThroughLatest)
			continue
		}
		standIn := b // for the releases that are not built by default
		standIn.FeatureVersion = features.V3
		run("StopAllInFlightAtOldVersion", standIn.testStopAllInFlight)
		run("RollingUnderLoad", b.testRollingUnderLoad)
		run("RedisBenchmark", b.testRedisBenchmark)
		run("Rollback", b.testRollback)
		run("Journal", b.testJournal)
		run("SnapshotsBothWays", b.testSnapshotsBothWays)
		run("StoppedOldNodeHoldsVersion", b.testStoppedOldNodeHoldsVersion)
		run("OldBinaryRefused", b.testOldBinaryRefused)
		run("HeldBelowOldest", b.testHeldBelowOldest)
		run("Placement", b.testPlacement)
		run("Backups", b.testBackups)
		run("NewNodeAcrossGroups", b.testNewNodeAcrossGroups)
	}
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
