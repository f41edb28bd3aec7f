package integration

import (
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/short"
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
	short.Skip(t)
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Binary: rig.Binary(t)})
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
	short.Skip(t)
	t.Parallel()
	dir, port := t.TempDir(), cluster.FreePorts(t, 3)
	l := rig.StartLocal(t, dir, port)
	for _, n := range l.Nodes[1:] {
		l.Nodes[0].Do(t, "CLUSTER", "FORGET", n.Do(t, "CLUSTER", "MYID").Str)
	}
	requireOneServes := func(p *cluster.Process) {
		cluster.Poll(t, cluster.ReadyWithin, "one node remains", func() error {
			out := p.Output()
			if strings.Count(out, removedMessage) != 2 || !strings.Contains(out, "1 of 3 nodes run") || !strings.Contains(out, "\nready\n") {
				return fmt.Errorf("output: %s", out)
			}
			return nil
		})
		l.Nodes[0].Do(t, "SET", "k", "v")
	}
	requireOneServes(l.Process)
	if err := l.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	l.RequireEnd(t)
	args := []string{"local", "--port", fmt.Sprint(port), "--dir", filepath.Join(dir, "data")}
	requireOneServes(cluster.Spawn(t, cluster.Spec{Name: "coordd local", Path: rig.Binary(t), Dir: dir, Args: args}, filepath.Join(dir, "restart.log")))
}

// A node that is forgotten is gone for every node, whichever was told.
func TestClusterForget(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Binary: rig.Binary(t)})
	rig.WaitKnown(t, c, 1)
	gone := c.Others(c.Leader(t))[0]
	id := gone.Do(t, "CLUSTER", "MYID").Str
	gone.Kill(t)
	for _, n := range c.Others(gone) {
		n.Do(t, "CLUSTER", "FORGET", id) // as redis-cli does: every node is told
	}
	cluster.Poll(t, cluster.LeaderWithin, "two voters", func() error {
		for _, n := range c.Others(gone) {
			raft, err := n.Raft(1)
			if err != nil {
				return err
			}
			page := n.Do(t, "CLUSTER", "NODES").Str
			if len(raft.Voters) != 2 || strings.Contains(page, id) {
				return fmt.Errorf("%s: voters %v\n%s", n.Name, raft.Voters, page)
			}
		}
		return nil
	})
	n := c.Others(gone)[0]
	n.Do(t, "SET", "k", "v")
	out := rig.Tool(t, n, rig.ToolWithin, "", "redis-cli", "--cluster", "check", n.Addr)
	rig.RequireNoComplaint(t, out)
}
