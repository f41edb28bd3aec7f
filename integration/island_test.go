//go:build linux

package integration

import (
	"net"
	"slices"
	"strings"
	"sync"
	"testing"

	"coordd/integration/cluster"
	"coordd/integration/network"
)

// startBetween starts three nodes with a network between them that can be told what to do.
func startBetween(t *testing.T, args ...string) (c *cluster.Cluster, between *network.Network) {
	t.Helper()
	c, between = startNodesBetween(t, 3, args...)
	waitKnown(t, c, 1)
	return c, between
}

// startNodesBetween is startBetween for any number of nodes and groups.
func startNodesBetween(t *testing.T, nodes int, args ...string) (c *cluster.Cluster, between *network.Network) {
	t.Helper()
	var sockets cluster.Sockets
	between = network.New(seed(t), func(conn net.Conn) (int, bool) {
		var pids []int
		for _, n := range c.Nodes {
			pids = append(pids, n.PID())
		}
		pid, err := sockets.Dialler(conn, pids)
		return slices.Index(pids, pid), err == nil
	})
	c = cluster.New(t, cluster.Options{
		Binary: binary(t), Nodes: nodes, Args: args,
		Via: func(node int, peerAddr string) string { return between.Gate(t, node, peerAddr) },
	})
	c.StartAll(t)
	return c, between
}

// startApart starts three nodes that can be cut off from one another; alone does that with
// one of them, until lift is called.
func startApart(t *testing.T, args ...string) (c *cluster.Cluster, alone func(n *cluster.Node) (lift func())) {
	t.Helper()
	c, between := startBetween(t, args...)
	return c, func(n *cluster.Node) func() {
		at := slices.Index(c.Nodes, n)
		return between.Impose(func(from, to int) network.Effect {
			return network.Effect{Cut: from == at || to == at, Sever: true}
		})
	}
}

// A leader that is cut off from the others and is then asked to remove them removes nobody,
// then or later, and what the others have acknowledged meanwhile is not lost.
func TestALeaderAloneRemovesNobody(t *testing.T) {
	slow(t)
	t.Parallel()
	c, alone := startApart(t, "--request-timeout", "5s")
	leader := c.Leader(t)
	leader.Do(t, "RPUSH", "list", "before")
	lift := alone(leader)
	var asked sync.WaitGroup
	for _, n := range c.Others(leader) {
		id := n.Do(t, "CLUSTER", "MYID").Str
		asked.Go(func() {
			if reply, err := cluster.Do(leader.Addr, "CLUSTER", "FORGET", id); err == nil && !reply.IsError() {
				t.Errorf("a leader that is alone has removed a node: %q", reply.Str)
			}
		})
	}
	for _, n := range c.Others(leader) {
		n.Do(t, "RPUSH", "list", "during") // waits until one of these leads
	}
	asked.Wait()
	lift()
	for _, n := range c.Nodes {
		n.WaitReady(t)
		list := n.Do(t, "LRANGE", "list", "0", "-1")
		if len(list.Elems) != 3 || list.Elems[0].Str != "before" || list.Elems[2].Str != "during" {
			t.Errorf("%s says the list is %v", n.Name, list)
		}
		if page := n.Do(t, "CLUSTER", "NODES").Str; strings.Count(page, "\n") != len(c.Nodes) {
			t.Errorf("%s says the nodes are\n%s", n.Name, page)
		}
	}
	c.RequireEqual(t, 1)
}

// Who subscribes at a node that is cut off is answered when time is up, and misses nothing
// that is published after that. What the node had missed before comes too: it cannot know.
func TestSubscribingAtANodeThatIsCutOff(t *testing.T) {
	c, alone := startApart(t, "--request-timeout", "1s")
	leader := c.Leader(t)
	node := c.Others(leader)[0]
	lift := alone(node)
	leader.Do(t, "PUBLISH", "news", "before")
	sub := subscribe(t, node, "news")
	leader.Do(t, "PUBLISH", "news", "after")
	lift()
	for _, want := range []string{"before", "after"} {
		if got := next(t, sub, "news"); got != want {
			t.Errorf("%q came instead of %q", got, want)
		}
	}
}
