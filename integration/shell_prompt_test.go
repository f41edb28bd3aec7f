package integration

import (
	"os"
	"strings"
	"testing"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/testrig/cluster"
)

// script(1) provides the terminal.
func TestReplicasAsksAtATerminal(t *testing.T) {
	script := cluster.Require(t, "script", "bsdutils")
	t.Parallel()
	node := cluster.Start(t, cluster.Options{Binary: rig.Binary(t), Nodes: 2}).Nodes[0]
	for _, c := range []struct {
		args, answer, want string
		status             int
	}{
		{"1", "n\n", "nothing was changed", 1},
		{"3", "", "3 per group", 0},
		{"1", "y\n", "replicas: 1 per group", 0},
	} {
		spec := shellSpec(t, node, "-qec", rig.Binary(t)+" cluster replicas "+c.args, os.DevNull)
		spec.Path, spec.Env = script, append(spec.Env, "SHELL=/bin/sh")
		stdout, _, status, err := cluster.Run(spec, c.answer, shellWithin)
		if asked := strings.Contains(stdout, "Continue?"); err != nil || status != c.status || !strings.Contains(stdout, c.want) || asked != (c.answer != "") {
			t.Errorf("replicas %s, answer %q: status %d, output %q, %v", c.args, c.answer, status, stdout, err)
		}
	}
}

func TestShellLockSaysWhatItWaitsFor(t *testing.T) {
	t.Parallel()
	node := rig.SingleNode(t)
	node.Do(t, "LOCK", "nightly", "worker-1", "3600000")
	waiter := startShell(t, node, "lock", "nightly", "--", "echo", "ran")
	waiter.await("waiting for lock nightly, which is held by worker-1\n")
	node.Do(t, "DEL", "nightly")
	waiter.await("ran\n")
}
