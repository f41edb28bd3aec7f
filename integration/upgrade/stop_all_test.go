package upgrade

import (
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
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
	c := cluster.New(t, cluster.Options{Binary: b.old, Nodes: 4, Args: []string{"--groups", "2", "--replicas", "3"}})
	for _, n := range c.Nodes {
		n.Env = []string{b.HoldVersion()}
	}
	c.StartAll(t)
	first, layout := c.Nodes[0], cluster.Layout{Nodes: 4, Groups: 2, Replicas: 3}
	first.WaitLayout(t, layout)
	bulk := cluster.Dataset{Prefix: "bulk", Keys: 20_000}
	bulk.Write(t, first.Addr)
	layout.Groups = 4
	data := b.writeDatasetPerGroup(t, first, layout.Groups)

	var writers sync.WaitGroup
	counters := make([]counterSet, 2*len(c.Nodes))
	for i := range counters {
		counters[i].keys = b.counterKeys(i)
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

	for _, n := range c.Nodes {
		n.Env = nil
	}
	startAllWith(t, c, b.new)
	first.WaitLayout(t, layout)
	bulk.Verify(t, first.Addr)
	for i := range counters {
		counters[i].verify(t, first)
	}
	for i, d := range data {
		d.verify(t, c.Nodes[i])
		d.resume(t, c.Nodes[i])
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
	keys         []string
	acknowledged atomic.Int64
}

func (s *counterSet) incrementUntilFailure(addr string) {
	conn, err := cluster.Dial(addr)
	if err != nil {
		return
	}
	defer conn.Close()
	for {
		next, request := s.acknowledged.Load()+1, []string{"MSET"}
		for _, key := range s.keys {
			request = append(request, key, fmt.Sprint(next))
		}
		if reply, err := conn.Do(request...); err != nil || reply.IsError() {
			return
		}
		s.acknowledged.Store(next)
	}
}

// verify requires the last acknowledged transaction or the one after it, as a whole, and that no key is still held.
func (s *counterSet) verify(t *testing.T, n *cluster.Node) {
	t.Helper()
	acknowledged, values := s.acknowledged.Load(), n.Do(t, append([]string{"MGET"}, s.keys...)...).Elems
	for _, value := range values {
		got, _ := strconv.ParseInt(value.Str, 10, 64)
		if acknowledged == 0 || value.Str != values[0].Str || got != acknowledged && got != acknowledged+1 {
			t.Errorf("%v are %v after %d acknowledged transactions", s.keys, values, acknowledged)
			break
		}
	}
	n.Do(t, append([]string{"DEL"}, s.keys...)...)
}
