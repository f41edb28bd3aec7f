//go:build linux

package integration

import (
	"net"
	"slices"
	"testing"

	"coordd/integration/internal/network"
	"coordd/internal/testing/testrig/cluster"
)

// startBehindProxies starts three nodes. isolate cuts one off from the others, but not from its clients.
func startBehindProxies(t *testing.T, args ...string) (c *cluster.Cluster, isolate func(*cluster.Node)) {
	t.Helper()
	c, isolate = newBehindProxies(t, args...)
	c.StartAll(t)
	waitKnown(t, c, 1)
	return c, isolate
}

// newBehindProxies is the same without starting the nodes.
func newBehindProxies(t *testing.T, args ...string) (c *cluster.Cluster, isolate func(*cluster.Node)) {
	var sockets cluster.Sockets
	proxies := network.New(func(conn net.Conn) (int, bool) {
		var pids []int
		for _, n := range c.Nodes {
			pids = append(pids, n.PID())
		}
		pid, err := sockets.Dialler(conn, pids)
		return slices.Index(pids, pid), err == nil
	})
	c = cluster.New(t, cluster.Options{
		Binary: binary(t), Args: args,
		Via: func(node int, peerAddr string) string { return proxies.Proxy(t, node, peerAddr) },
	})
	return c, func(n *cluster.Node) {
		at := slices.Index(c.Nodes, n)
		proxies.Cut(func(from, to int) bool { return from == at || to == at }, false)
	}
}

func TestListingsPreferANodeThatIsNotCutOff(t *testing.T) {
	t.Parallel()
	c, isolate := newBehindProxies(t, "--request-timeout", requestTimeout)
	c.StartAll(t)
	c.WaitUpgraded(t)
	leader := c.Leader(t)
	cutOff := c.Others(leader)[0]
	seedListings(t, cutOff)
	isolate(cutOff)
	leader.Do(t, "LOCK", "newer", "host-2", "3600000")
	expectListing(t, shellSpec(t, cutOff, "locks"), statusStale, "host-1")
	expectListing(t, shellSpec(t, cutOff, "locks", "--addr", cutOff.Addr+","+leader.Addr), 0, "host-2")
}
