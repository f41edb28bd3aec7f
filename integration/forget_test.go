package integration

import (
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"coordd/internal/testing/testrig/cluster"
)

const removedMessage = "this node was removed from the cluster"

func requireRemovedExit(t *testing.T, n *cluster.Node) {
	t.Helper()
	if code, err := n.Process().ExitCode(cluster.ReadyWithin); err != nil || code != 0 || !strings.Contains(n.Log(), removedMessage) {
		t.Fatalf("%s: exit code %d, %v; log:\n%s", n.Name, code, err, n.Log())
	}
}

func TestForgetKeepsQuorumAndRemovedNodesExit(t *testing.T) {
	slow(t)
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Binary: binary(t)})
	stays, live, dead := c.Nodes[0], c.Nodes[1], c.Nodes[2]
	liveID, deadID := live.Do(t, "CLUSTER", "MYID").Str, dead.Do(t, "CLUSTER", "MYID").Str
	dead.Kill(t)
	reply, err := cluster.Do(stays.Addr, "CLUSTER", "FORGET", liveID)
	if err != nil || !strings.HasPrefix(reply.Str, "ERR removing the node would lose the quorum: node "+deadID) {
		t.Fatalf("FORGET of a live node: %q, %v", reply.Str, err)
	}
	stays.Do(t, "CLUSTER", "FORGET", deadID)
	stays.Do(t, "CLUSTER", "FORGET", liveID)
	requireRemovedExit(t, live)
	dead.Start(t)
	requireRemovedExit(t, dead)
	stays.Do(t, "SET", "k", "v")
}

func TestLocalRunsWithoutRemovedNodes(t *testing.T) {
	slow(t)
	t.Parallel()
	dir, port := t.TempDir(), cluster.FreePorts(t, 3)
	l := startLocal(t, dir, port)
	for _, n := range l.nodes[1:] {
		l.nodes[0].Do(t, "CLUSTER", "FORGET", n.Do(t, "CLUSTER", "MYID").Str)
	}
	requireOneServes := func(p *cluster.Process) {
		cluster.Poll(t, cluster.ReadyWithin, "one node remains", func() error {
			out := p.Output()
			if strings.Count(out, removedMessage) != 2 || !strings.Contains(out, "1 of 3 nodes run") || !strings.Contains(out, "\nready\n") {
				return fmt.Errorf("output: %s", out)
			}
			return nil
		})
		l.nodes[0].Do(t, "SET", "k", "v")
	}
	requireOneServes(l.Process)
	if err := l.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	l.requireEnd(t)
	args := []string{"local", "--port", fmt.Sprint(port), "--dir", filepath.Join(dir, "data")}
	requireOneServes(cluster.Spawn(t, cluster.Spec{Name: "coordd local", Path: binary(t), Dir: dir, Args: args}, filepath.Join(dir, "restart.log")))
}
