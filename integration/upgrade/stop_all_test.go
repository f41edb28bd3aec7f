package upgrade

import (
	"fmt"
	"strconv"
	"sync"
	"testing"

	"coordd/internal/features"
	"coordd/internal/testing/testrig/cluster"
)

// testStopAll upgrades nodes whose snapshots are at different indexes. So each replays other entries of the release.
func (b binaries) testStopAll(t *testing.T) {
	t.Parallel()
	const groups = 2
	c := cluster.Start(t, cluster.Options{Binary: b.old, Args: []string{"--groups", fmt.Sprint(groups)}})
	c.Nodes[2].Args = append(c.Nodes[2].Args, "--reads", "stale")
	var data []*dataset
	for i, n := range c.Nodes {
		data = append(data, b.writeDataset(t, n, fmt.Sprintf("{node%d}", i)))
		if i < len(c.Nodes)-1 { // the last has no snapshot
			do(t, n, "SAVE")
		}
	}
	for range 2 { // the second start also replays the raise
		c.KillAll(t)
		startAllWith(t, c, b.new)
		for _, n := range c.Nodes {
			for _, d := range data {
				d.verify(t, n)
			}
		}
		c.WaitUpgraded(t)
		for group := range groups {
			c.RequireEqual(t, group+1)
		}
	}
	for _, d := range data {
		d.resume(t, c.Nodes[0])
	}
}

// testStopAllInFlight kills nodes that host some of the groups each, while slots move and transactions run.
func (b binaries) testStopAllInFlight(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Binary: b.old, Nodes: 4, Args: []string{"--groups", "2", "--replicas", "3"}})
	work, data := b.killInFlight(t, c, 3, 20_000)
	startAllWith(t, c, b.new)
	work.verify(t, c, data)
}

// inFlight is the work that a cluster had when it was killed.
type inFlight struct {
	Layout   cluster.Layout // to which it was being resharded
	Bulk     cluster.Dataset
	Counters []counterSet
}

// killInFlight kills a cluster of two groups while slots move to two more, and transactions run.
func (b binaries) killInFlight(t *testing.T, c *cluster.Cluster, replicas, bulkKeys int) (inFlight, []*dataset) {
	first, layout := c.Nodes[0], cluster.Layout{Nodes: len(c.Nodes), Groups: 2, Replicas: replicas}
	first.WaitLayout(t, layout)
	bulk := cluster.Dataset{Prefix: "bulk", Keys: bulkKeys}
	bulk.Write(t, first.Addr)
	layout.Groups = 4
	data := b.writeDatasetPerGroup(t, first, layout.Groups)

	var writers sync.WaitGroup
	counters := make([]counterSet, 8)
	for i := range counters {
		counters[i].Keys = b.counterKeys(i)
		writers.Go(func() { counters[i].incrementUntilFailure(c.Nodes[i%len(c.Nodes)].Addr) })
	}
	do(t, first, "CLUSTER RESHARD START %d", layout.Groups)
	cluster.Poll(t, cluster.ReshardWithin, "some slots to move", func() error {
		plan, err := first.Reshard("STATUS")
		if err == nil && plan.MovedSlots == 0 {
			err = fmt.Errorf("none has: %+v", plan)
		}
		if err == nil && !plan.Running() {
			t.Fatalf("the reshard has ended, so the test shows nothing: %+v", plan)
		}
		return err
	})
	c.KillAll(t)
	writers.Wait()
	return inFlight{layout, bulk, counters}, data
}

// verify requires that the restarted cluster finishes the reshard, and has every write as a whole.
func (w inFlight) verify(t *testing.T, c *cluster.Cluster, data []*dataset) {
	first := c.Nodes[0]
	first.WaitLayout(t, w.Layout)
	w.Bulk.Verify(t, first.Addr)
	for _, counters := range w.Counters {
		counters.verify(t, first)
	}
	for i, d := range data {
		n := c.Nodes[i%len(c.Nodes)]
		d.verify(t, n)
		d.resume(t, n)
		c.RequireEqualReplicas(t, i+1)
	}
}

// counterKeys returns keys that are spread over the groups, if the release has transactions across them.
func (b binaries) counterKeys(set int) (keys []string) {
	for i := range 6 {
		if b.FeatureVersion >= features.V3 {
			keys = append(keys, fmt.Sprintf("counter:%d:%d", set, i))
		} else {
			keys = append(keys, fmt.Sprintf("{counter:%d}:%d", set, i))
		}
	}
	return keys
}

// A counterSet is keys that each transaction sets to the same, next number.
type counterSet struct {
	Keys         []string
	Acknowledged int64
}

func (s *counterSet) incrementUntilFailure(addr string) {
	conn, err := cluster.Dial(addr)
	if err != nil {
		return
	}
	defer conn.Close()
	for {
		next, request := s.Acknowledged+1, []string{"MSET"}
		for _, key := range s.Keys {
			request = append(request, key, fmt.Sprint(next))
		}
		if reply, err := conn.Do(request...); err != nil || reply.IsError() {
			return
		}
		s.Acknowledged = next
	}
}

// verify requires the last acknowledged transaction or the one after it, as a whole, and that no key is still held.
func (s *counterSet) verify(t *testing.T, n *cluster.Node) {
	t.Helper()
	acknowledged, values := s.Acknowledged, n.Do(t, append([]string{"MGET"}, s.Keys...)...).Elems
	for _, value := range values {
		got, _ := strconv.ParseInt(value.Str, 10, 64)
		if acknowledged == 0 || value.Str != values[0].Str || got != acknowledged && got != acknowledged+1 {
			t.Errorf("%v are %v after %d acknowledged transactions", s.Keys, values, acknowledged)
			break
		}
	}
	n.Do(t, append([]string{"DEL"}, s.Keys...)...)
}
