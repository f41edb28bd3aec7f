package upgrade

import (
	"fmt"
	"strings"
	"testing"

	"coordd/integration/internal/build"
	"coordd/internal/testing/testrig/cluster"
	"coordd/resp"
	"coordd/store"
)

// binaries are the paths of a released and the current server.
type binaries struct {
	build.Release
	old, new string
}

// releasesToRun leaves those between the first and the latest to make test-release, because each takes minutes to compile.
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
	current := build.Current(t).Build(t)
	releases := releasesToRun()
	for i, release := range releases {
		b := binaries{release, release.Source(t).Build(t), current}
		// The releases are not subtests of their own, so that their parallel tests overlap.
		run := func(name string, test func(*testing.T)) { t.Run(release.Version+"/"+name, test) }
		runOnLatest := func(name string, test func(*testing.T)) {
			run(name, func(t *testing.T) {
				if i < len(releases)-1 {
					cluster.ReleaseOnly(t)
				}
				test(t)
			})
		}
		run("RollingUnderLoad", b.testRollingUnderLoad)
		runOnLatest("RedisBenchmark", b.testRedisBenchmark)
		run("DataDirectory", b.testDataDirectory)
		run("Journal", b.testJournal)
		runOnLatest("SnapshotsBothWays", b.testSnapshotsBothWays)
		runOnLatest("StoppedOldNodeHoldsVersion", b.testStoppedOldNodeHoldsVersion)
		runOnLatest("OldBinaryRefused", b.testOldBinaryRefused)
		if release.FeatureVersion == store.FeatureV1 {
			run("Reshard", b.testReshard)
		} else {
			runOnLatest("Placement", b.testPlacement)
			run("Backups", b.testBackups)
		}
		if release.FeatureVersion >= store.FeatureV3 {
			runOnLatest("NewNodeAcrossGroups", b.testNewNodeAcrossGroups)
		}
		if release.FeatureVersion >= store.FeatureV5 {
			runOnLatest("RememberedPassword", b.testRememberedPassword)
		}
	}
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
