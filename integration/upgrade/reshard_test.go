package upgrade

import (
	"fmt"
	"testing"
	"time"

	"coordd/internal/features"
	"coordd/internal/testing/testrig/cluster"
	"coordd/ring"
)

func (b binaries) testReshard(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Binary: b.old})
	first, bulk := c.Nodes[0], cluster.Dataset{Prefix: "bulk", Keys: 2000}
	bulk.Write(t, first.Addr)
	datasets := b.writeDatasetPerGroup(t, first, 3)

	c.KillAll(t)
	startAllWith(t, c, b.new)
	c.WaitUpgraded(t)
	startWith(t, c.Add(t), b.new)
	c.Resize(t, cluster.Layout{Nodes: 4, Groups: 3, Replicas: 3})

	bulk.Verify(t, first.Addr)
	for i, d := range datasets {
		for _, n := range c.Nodes {
			d.verify(t, n)
		}
		do(t, first, "FCALL %s 1 %s", d.function(), d.Name)
		d.resume(t, c.Nodes[3])
		c.RequireEqualReplicas(t, i+1)
	}
}

// writeDatasetPerGroup writes one dataset for each group of a cluster that has, or will
// have, so many.
func (b binaries) writeDatasetPerGroup(t *testing.T, n *cluster.Node, groups int) (datasets []*dataset) {
	t.Helper()
	for i, target := 0, ring.New(groups); len(datasets) < groups; i++ {
		if tag := fmt.Sprintf("{tag%d}", i); target.Owner(ring.SlotOf(tag)) == len(datasets)+1 {
			datasets = append(datasets, b.writeDataset(t, n, tag))
		}
	}
	return datasets
}

// testPlacement upgrades a cluster in which no node hosts every group. Groups and replicas
// that are added meanwhile must take the cluster's feature version, not their binary's.
func (b binaries) testPlacement(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Binary: b.old, Nodes: 5, Args: []string{"--groups", "2", "--replicas", "3"}})
	first, layout := c.Nodes[0], cluster.Layout{Nodes: 5, Groups: 2, Replicas: 3}
	first.WaitLayout(t, layout)
	datasets := b.writeDatasetPerGroup(t, first, 3)
	switchTo := func(binary string, nodes ...*cluster.Node) {
		t.Helper()
		for _, n := range nodes {
			restartWith(t, n, binary)
			first.WaitLayout(t, layout)
		}
	}
	verify := func() {
		t.Helper()
		for i, d := range datasets {
			d.verify(t, c.Nodes[i])
			c.RequireEqualReplicas(t, i+1)
		}
	}

	t.Log("resharding while one node runs the release")
	switchTo(b.new, c.Nodes[1:]...)
	for _, layout.Groups = range []int{4, 3} {
		first.Admin(t, "reshard", "--groups", fmt.Sprint(layout.Groups), "--yes")
	}
	for _, n := range c.Nodes[:2] { // both planners accept the placement, with its idle group
		n.WaitLayout(t, layout)
	}
	c.RequireFeatureVersion(t, b.FeatureVersion)
	verify()

	t.Log("rolling back from the hold")
	first.Env = []string{b.HoldVersion()}
	switchTo(b.new, first)
	time.Sleep(raiseDelay)
	switchTo(b.old, c.Nodes[2:]...) // every group has a replica on one of these
	verify()

	t.Log("finishing, and adding a node")
	switchTo(b.new, c.Nodes[2:]...)
	releaseVersion(t, first)
	c.WaitUpgraded(t)
	startWith(t, c.Add(t), b.new)
	layout.Nodes++
	first.WaitLayout(t, layout)
	c.RequireFeatureVersion(t, features.Latest)
	verify()
	for _, d := range datasets {
		d.resume(t, c.Nodes[5])
	}
}
