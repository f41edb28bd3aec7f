package integration

import (
	"fmt"
	"path/filepath"
	"testing"

	"coordd/integration/internal/load"
	"coordd/integration/internal/rig"
	"coordd/internal/reshardplan"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

func TestGrowAndShrinkUnderLoad(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Binary: rig.Binary(t), Nodes: 1})
	c.WaitUpgraded(t)
	addr, data := c.Nodes[0].Addr, cluster.Dataset{Prefix: "data", Keys: 2000}
	data.Write(t, addr)
	counters := load.StartCounters(t, addr, "counter")
	c.Resize(t, cluster.Layout{Nodes: 4, Groups: 4, Replicas: 3})
	data.Verify(t, c.Nodes[3].Addr)
	c.Resize(t, cluster.Layout{Nodes: 3, Groups: 2, Replicas: 3})
	// A busy machine can cause an election, which interrupts the Sentinel client.
	if r := counters.Stop(addr); r.Errors > r.Interrupted || r.Lost+r.Doubled > 0 {
		t.Errorf("clients noticed the resize: %+v", r)
	}
	data.Verify(t, addr)
}

func TestReshardSurvivesKills(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Binary: rig.Binary(t), Nodes: 4, Args: []string{"--replicas", "3"}})
	c.WaitUpgraded(t)
	first, data := c.Nodes[0], cluster.Dataset{Prefix: "data", Keys: 10_000}
	data.Write(t, first.Addr)
	counters := load.StartCounters(t, first.Addr, "counter")
	await := func(what string, reached func(reshardplan.Plan) bool) {
		cluster.Poll(t, cluster.ReshardWithin, what, func() error {
			if plan, err := first.Reshard("STATUS"); err != nil || !reached(plan) {
				return fmt.Errorf("%+v, error %v", plan, err)
			}
			return nil
		})
	}

	command := cluster.Spawn(t, first.AdminSpec("reshard", "--groups", "5", "--yes"), filepath.Join(t.TempDir(), "reshard.log"))
	await("the first move", func(p reshardplan.Plan) bool { return p.MoveID >= 1 })
	command.Kill()
	await("the second of four moves", func(p reshardplan.Plan) bool { return p.MoveID >= 2 })
	c.KillAll(t)
	c.StartAll(t)
	await("the reshard to end", func(p reshardplan.Plan) bool { return p.Move == nil })

	first.WaitLayout(t, cluster.Layout{Nodes: 4, Groups: 5, Replicas: 3})
	if r := counters.Stop(first.Addr); r.Lost+r.Doubled > 0 {
		t.Errorf("writes did not apply exactly once: %+v", r)
	}
	data.Verify(t, first.Addr)
	if got := len(first.Do(t, "KEYS", "data:*").Elems); got != data.Keys {
		t.Errorf("KEYS returned %d keys, want %d", got, data.Keys)
	}
	for group := 1; group <= 5; group++ {
		c.RequireEqualReplicas(t, group)
	}
}
