package upgrade

import (
	"fmt"
	"strings"
	"testing"

	"coordd/integration/cluster"
	"coordd/integration/traffic"
	"coordd/ring"
)

func (b binaries) testReshard(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Binary: b.old})
	first, bulk := c.Nodes[0], traffic.Dataset{Prefix: "bulk", Keys: 2000}
	bulk.Write(t, first.Addr)
	var datasets []*dataset // one for each future group
	for i, target := 0, ring.New(3); len(datasets) < 3; i++ {
		if tag := fmt.Sprintf("{tag%d}", i); target.Owner(ring.SlotOf(tag)) == len(datasets)+1 {
			datasets = append(datasets, writeDataset(t, first, tag))
		}
	}

	restartWith(t, first, b.new)
	for _, args := range [][]string{{"replicas", "3"}, {"reshard", "--groups", "3", "--yes"}} {
		_, stderr, code, err := cluster.Run(first.AdminSpec(args...), "", cluster.ReshardWithin)
		if err != nil || code != 1 || !strings.Contains(stderr, "feature version") {
			t.Errorf("%v in a mixed cluster: exit status %d, error %v, output %q; want a refusal that names the feature version", args, code, err, stderr)
		}
	}
	for _, n := range c.Others(first) {
		restartWith(t, n, b.new)
	}
	c.WaitUpgraded(t)
	startWith(t, c.Add(t), b.new)
	traffic.Resize(t, c, cluster.Layout{Nodes: 4, Groups: 3, Replicas: 3})

	bulk.Verify(t, first.Addr)
	for i, d := range datasets {
		for _, n := range c.Nodes {
			d.verify(t, n)
		}
		do(t, first, "FCALL %s 1 %s", d.function(), d.name)
		d.resume(t, c.Nodes[3])
		c.RequireEqualReplicas(t, i+1)
	}
}
