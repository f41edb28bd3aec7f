package upgrade

import (
	"fmt"
	"strings"
	"testing"

	"coordd/integration/cluster"
	"coordd/integration/internal/build"
	"coordd/resp"
)

// binaries are the paths of the released and the current server.
type binaries struct{ old, new string }

// holdVersion is the environment that keeps rollback possible. The release ignores it.
var holdVersion = []string{fmt.Sprint("COORDD_MAX_FEATURE_VERSION=", build.ReleaseFeatureVersion)}

func TestUpgrade(t *testing.T) {
	if testing.Short() {
		t.Skip("needs the last release from git history")
	}
	release, current := build.Sources(t)
	b := binaries{old: release.Build(t), new: current.Build(t)}
	t.Run("RollingUnderLoad", b.testRollingUnderLoad)
	t.Run("RedisBenchmark", b.testRedisBenchmark)
	t.Run("DataDirectory", b.testDataDirectory)
	t.Run("Journal", b.testJournal)
	t.Run("SnapshotsBothWays", b.testSnapshotsBothWays)
	t.Run("StoppedOldNodeHoldsVersion", b.testStoppedOldNodeHoldsVersion)
	t.Run("OldBinaryRefused", b.testOldBinaryRefused)
	t.Run("Reshard", b.testReshard)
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
