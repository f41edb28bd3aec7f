//go:build linux

package rig

import (
	"net"
	"slices"
	"testing"

	"coordd/integration/internal/network"
	"coordd/internal/testing/testrig/cluster"
)

// StartBehindProxies starts three nodes. isolate cuts one off from the others, but not from its clients.
func StartBehindProxies(t *testing.T, args ...string) (c *cluster.Cluster, isolate func(*cluster.Node)) {
	t.Helper()
	c, isolate = NewBehindProxies(t, args...)
	c.StartAll(t)
	WaitKnown(t, c, 1)
	return c, isolate
}

// NewBehindProxies is StartBehindProxies without starting the nodes.
func NewBehindProxies(t *testing.T, args ...string) (c *cluster.Cluster, isolate func(*cluster.Node)) {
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
		Binary: Binary(t), Args: args,
		Via: func(node int, peerAddr string) string { return proxies.Proxy(t, node, peerAddr) },
	})
	return c, func(n *cluster.Node) {
		at := slices.Index(c.Nodes, n)
		proxies.Cut(func(from, to int) bool { return from == at || to == at }, false)
	}
}
