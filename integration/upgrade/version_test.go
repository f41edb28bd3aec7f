package upgrade

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"coordd/internal/health"
	"coordd/internal/testing/testrig/cluster"
)

// raiseDelay is long enough for a cluster to raise its version if it were going to.
const raiseDelay = 3 * time.Second

func (b binaries) testStoppedOldNodeHoldsVersion(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Binary: b.old, Args: []string{"--groups", "2"}})
	// The others saw this node on the new binary before it was rolled back.
	straggler := c.Nodes[0]
	restartWith(t, c.Nodes[1], b.new)
	c.Nodes[2].AwaitStatus(t, b.new, func(r health.Report) bool {
		return r.State == health.Healthy && r.FailureTolerance == 1 && r.FeatureVersion == b.FeatureVersion
	})
	restartWith(t, straggler, b.new)
	time.Sleep(raiseDelay)
	straggler.Stop(t)
	restartWith(t, c.Nodes[2], b.new)
	time.Sleep(raiseDelay)
	c.RequireFeatureVersion(t, b.FeatureVersion)
	startWith(t, straggler, b.old)

	straggler.Env = []string{b.HoldVersion()}
	restartWith(t, straggler, b.new)
	time.Sleep(raiseDelay)
	c.RequireFeatureVersion(t, b.FeatureVersion)
	releaseVersion(t, straggler)
	c.WaitUpgraded(t)
}

func (b binaries) testOldBinaryRefused(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Binary: b.old})
	data := b.writeDataset(t, c.Nodes[0], "kept")
	for _, n := range c.Nodes {
		restartWith(t, n, b.new)
	}
	c.WaitUpgraded(t)

	n := c.Nodes[0]
	for _, raiseIn := range []string{"log", "snapshot"} {
		t.Log("on a data directory with the raise in its", raiseIn)
		if raiseIn == "snapshot" {
			do(t, n, "SAVE")
		}
		n.Kill(t)
		logged := len(n.Log())
		n.Binary = b.old
		n.Start(t)
		code, err := n.Process().ExitCode(cluster.ReadyWithin)
		output := n.Log()[logged:]
		if err != nil || code == 0 || !strings.Contains(output, "newer") {
			t.Fatalf("exit code %d (%v), want a failure that blames a newer version", code, err)
		}
		stdout, stderr, code, err := cluster.Run(cluster.Spec{Path: b.old, Args: []string{"check", n.Dir}}, "", cluster.ReadyWithin)
		if err != nil || code == 0 || !strings.Contains(stdout+stderr, "newer") {
			t.Errorf("the release's coordd check: exit code %d, %v\n%s%s", code, err, stdout, stderr)
		}
		startWith(t, n, b.new)
		data.verify(t, n)
		c.RequireEqual(t, 1)
	}

	t.Log("as a new member")
	joiner := c.Add(t)
	joiner.Start(t)
	cluster.Poll(t, cluster.ReadyWithin, "the refusal", func() error {
		if log := joiner.Log(); !strings.Contains(log, "feature version") {
			return fmt.Errorf("the log does not name the cause:\n%s", log)
		}
		return nil
	})
	if status := raftStatus(t, n); len(status.Voters) != 3 || len(status.Nonvoters) != 0 {
		t.Fatalf("the old binary was admitted: %+v", status)
	}
	joiner.Kill(t)
	startWith(t, joiner, b.new)
	data.verify(t, joiner)
}
