package cluster

import (
	"fmt"
	"strconv"
	"time"
)

// Resize takes a cluster to a layout with the commands that an operator would use. It adds
// and removes nodes at the end of c.Nodes.
func (c *Cluster) Resize(t T, to Layout) {
	t.Helper()
	first := c.Nodes[0]
	first.Admin(t, "replicas", strconv.Itoa(to.Replicas))
	for len(c.Nodes) < to.Nodes {
		c.Add(t).Start(t)
	}
	first.WaitLayout(t, Layout{Nodes: len(c.Nodes), Replicas: to.Replicas})
	first.Admin(t, "reshard", "--groups", strconv.Itoa(to.Groups), "--yes")
	for _, n := range c.Nodes[to.Nodes:] {
		first.Admin(t, "drain", n.Addr)
	}
	for _, n := range c.Nodes[to.Nodes:] {
		waitUnused(t, n)
		first.Admin(t, "remove", n.Addr)
	}
	c.Nodes = c.Nodes[:to.Nodes]
	first.WaitLayout(t, to)
}

// waitUnused waits until the clients that send INCRBY have left a drained node.
func waitUnused(t T, n *Node) {
	t.Helper()
	last, quiet := "", 0
	Poll(t, time.Minute, "clients to leave "+n.Name, func() error {
		stats, err := n.Info("commandstats")
		if quiet++; err != nil || stats["cmdstat_incrby"] != last {
			last, quiet = stats["cmdstat_incrby"], 0
		}
		if quiet < int(2*time.Second/PollEvery) { // two topology reloads
			return fmt.Errorf("INCRBY: %s, error %v", last, err)
		}
		return nil
	})
}
