package simulation

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"coordd/integration/internal/sim"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

// longestRoundTrip is the limit that docs/operations/CLUSTER.md states.
const longestRoundTrip = 200 * time.Millisecond

func setRoundTrips(c *sim.Cluster, roundTrip time.Duration) {
	machines := c.Machines()
	for i, from := range machines {
		for _, to := range machines[:i] {
			c.Net.SetDelay(from.Host(), to.Host(), roundTrip/2)
		}
	}
}

// distantCluster runs test on four nodes with 32 groups, all a longestRoundTrip apart.
// A round trip for each group in turn would exceed the timeout of any membership change.
func distantCluster(t *testing.T, replicas int, test func(t *testing.T, c *sim.Cluster, flags string)) {
	short.Skip(t)
	flags := "--groups 32 --remove-dead-after 15s --bootstrap-expect 3"
	if replicas < 4 {
		flags += fmt.Sprint(" --replicas ", replicas)
	}
	sim.Run(t, cluster.Options{Nodes: 4}, func(t *testing.T, c *sim.Cluster) {
		for _, n := range c.Nodes {
			startWith(t, n, flags, c.Nodes)
		}
		awaitReady(t, c.Nodes...)
		c.Nodes[0].WaitLayout(t, cluster.Layout{Nodes: 4, Replicas: replicas})
		setRoundTrips(c, longestRoundTrip)
		test(t, c, flags)
	})
}

func TestDistantNodeIsDrained(t *testing.T) {
	for _, replicas := range []int{3, 4} {
		distantCluster(t, replicas, func(t *testing.T, c *sim.Cluster, _ string) {
			id := c.Nodes[3].Do(t, "CLUSTER", "MYID").Str
			expect(t, c.Nodes[0], "CLUSTER DRAIN "+id, id)
		})
	}
}

func TestDistantNodeIsRemoved(t *testing.T) {
	distantCluster(t, 4, func(t *testing.T, c *sim.Cluster, _ string) {
		id := c.Nodes[3].Do(t, "CLUSTER", "MYID").Str
		expect(t, c.Nodes[0], "CLUSTER REMOVE "+id, id)
	})
}

// Copying 24 groups outlasts request-timeout, so the reply cannot confirm this removal. It goes on by itself.
func TestDistantNodeHandsOverItsReplicas(t *testing.T) {
	distantCluster(t, 3, func(t *testing.T, c *sim.Cluster, _ string) {
		id := c.Nodes[3].Do(t, "CLUSTER", "MYID").Str
		expect(t, c.Nodes[0], "CLUSTER REMOVE "+id, "-ERR the change is not confirmed...")
		c.Nodes[0].WaitLayout(t, cluster.Layout{Nodes: 3, Replicas: 3})
	})
}

func TestDistantDeadNodeIsRemoved(t *testing.T) {
	for _, replicas := range []int{3, 4} {
		distantCluster(t, replicas, func(t *testing.T, c *sim.Cluster, _ string) {
			c.Nodes[3].Pause(t)
			defer c.Nodes[3].Kill(t)
			removes := func(n *cluster.Node) bool { return strings.Contains(n.Log(), "removing an unreachable node") }
			cluster.Poll(t, 40*time.Second, "the removal of the frozen node", func() error {
				if !slices.ContainsFunc(c.Nodes, removes) {
					return errors.New("no node has logged it")
				}
				return nil
			})
		})
	}
}

func TestDistantNodeRepairsItself(t *testing.T) {
	for _, replicas := range []int{3, 4} {
		distantCluster(t, replicas, func(t *testing.T, c *sim.Cluster, flags string) {
			n := c.Nodes[3]
			n.Kill(t)
			sim.MachineOf(n).Wipe()
			startWith(t, n, flags, c.Nodes)
			awaitReady(t, n)
			c.Nodes[0].WaitLayout(t, cluster.Layout{Nodes: 4, Replicas: replicas})
		})
	}
}
