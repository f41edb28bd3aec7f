package rig

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"

	"coordd/internal/testing/testrig/cluster"
)

// MasterName is the default of --master-name.
const MasterName = "mymaster"

// ManyGroups is enough groups that untagged keys are rarely in the same one.
const ManyGroups = 6

// SingleNode starts a node on its own.
func SingleNode(t *testing.T, args ...string) *cluster.Node {
	return cluster.Start(t, cluster.Options{Binary: Binary(t), Nodes: 1, Args: args}).Nodes[0]
}

// StartGroups starts a cluster, and waits until its commands may span groups and its leaders stay put.
func StartGroups(t *testing.T, nodes, groups int) *cluster.Cluster {
	t.Helper()
	c := cluster.Start(t, cluster.Options{Binary: Binary(t), Nodes: nodes, Args: []string{"--groups", fmt.Sprint(groups)}})
	c.WaitUpgraded(t)
	WaitKnown(t, c, groups)
	return c
}

// WaitKnown waits until every node knows all of them, and the leaders of the groups:
// they move to different nodes soon after the start.
func WaitKnown(t *testing.T, c *cluster.Cluster, groups int) {
	t.Helper()
	waitNodes(t, c, groups, 1, func(n *cluster.Node) string { return n.Addr })
}

// WaitMasters is WaitKnown for nodes that redirect, and announce localhost.
func WaitMasters(t *testing.T, c *cluster.Cluster, masters int) {
	t.Helper()
	waitNodes(t, c, masters, masters, func(n *cluster.Node) string {
		_, port, _ := net.SplitHostPort(n.Addr)
		return "localhost:" + port
	})
}

func waitNodes(t *testing.T, c *cluster.Cluster, groups, masters int, name func(n *cluster.Node) string) {
	t.Helper()
	cluster.Poll(t, cluster.LeaderWithin, "all nodes to know one another", func() error {
		for _, n := range c.Nodes {
			page, err := cluster.Do(n.Addr, "CLUSTER", "NODES")
			if err != nil {
				return err
			}
			for _, other := range c.Nodes {
				if !strings.Contains(page.Str, " "+name(other)+"@") {
					return fmt.Errorf("%s does not know %s", n.Name, other.Name)
				}
			}
			info, err := cluster.Do(n.Addr, "CLUSTER", "INFO")
			if err != nil {
				return err
			}
			if !strings.Contains(info.Str, "cluster_state:ok\r\n") || !strings.Contains(info.Str, fmt.Sprintf("cluster_size:%d\r\n", masters)) {
				return fmt.Errorf("%s: %s", n.Name, info.Str)
			}
			if min(groups, len(c.Nodes)) > 1 {
				if err := leadersPlaced(n, groups); err != nil {
					return err
				}
			}
		}
		return nil
	})
}

// leadersPlaced checks that n sees each group led by its preferred voter. The first
// elections can yield distinct leaders by chance, and those still move seconds later.
func leadersPlaced(n *cluster.Node, groups int) error {
	for g := 1; g <= groups; g++ {
		raft, err := n.Raft(g)
		if err != nil {
			return err
		}
		slices.Sort(raft.Voters)
		if len(raft.Voters) == 0 || raft.Leader != raft.Voters[g%len(raft.Voters)] {
			return fmt.Errorf("%s: group %d is not led by its preferred voter: %+v", n.Name, g, raft)
		}
	}
	return nil
}

// Addrs returns the client addresses of the nodes.
func Addrs(c *cluster.Cluster) []string {
	var all []string
	for _, n := range c.Nodes {
		all = append(all, n.Addr)
	}
	return all
}
