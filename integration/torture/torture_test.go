//go:build linux

package main

import (
	"os"
	"strconv"
	"testing"
	"time"

	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

const shortRun = 15 * time.Second

// The short form of a run: some of each sort of fault, over two groups.
func TestTorture(t *testing.T) {
	short.Skip(t)
	c := config{
		seed: uint64(time.Now().UnixNano()), limit: shortRun, nodes: 3, groups: 2,
		faults: []string{
			"kill-leader", "kill-majority", "pause-leader", "stutter", "isolate-leader", "deaf-one", "bridge",
			"transfer",
		},
	}
	if text := os.Getenv("COORDD_SEED"); text != "" {
		var err error
		if c.seed, err = strconv.ParseUint(text, 10, 64); err != nil {
			t.Fatalf("COORDD_SEED: %v", err)
		}
	}
	var err error
	if c.root, err = cluster.ModuleRoot(); err != nil {
		t.Fatal(err)
	}
	t.Logf("COORDD_SEED=%d", c.seed)
	t.Run("replicated", func(t *testing.T) { shortTorture(t, c) })
	c.sharded, c.nodes, c.faults = true, 4, append(c.faults, "replicas")
	t.Run("sharded", func(t *testing.T) { shortTorture(t, c) })
}

func shortTorture(t *testing.T, c config) {
	rep, began := &report{}, time.Now()
	torture(t, c, rep)
	rep.end(time.Since(began), nil) // what is wrong, t has been told
	rep.print(t.Output())
	kinds := []string{"register", "queue", "pool", "change event", "request sent with ONCE", "untagged transaction", "audit of the bank"}
	if !rep.Lasting {
		kinds = append(kinds, "mortal register", "expiring key", "LEASE request")
	}
	for _, kind := range kinds {
		if rep.Judged[kind] == 0 {
			t.Errorf("no operation on a %s was judged", kind)
		}
	}
	if c.sharded && rep.Sharding["moves completed"] == 0 {
		t.Error("no slots moved")
	}
	if rep.Checks["replicas are equal"] == 0 {
		t.Error("nobody looked whether replicas are equal")
	}
}

// The command line says what is wrong with it.
func TestParse(t *testing.T) {
	for _, c := range []struct {
		args []string
		good bool
	}{
		{[]string{"--seed", "3", "--minutes", "0.5", "--faults", "kill-one,bridge"}, true},
		{[]string{"--old", "/bin/true", "--faults", "other-binary"}, true},
		{[]string{"--mixed", "--faults", "other-binary,kill-other-binary"}, true},
		{[]string{"--mixed", "--old", "/bin/true"}, false},
		{[]string{"--faults", "other-binary"}, false},
		{[]string{"--faults", "kill-nobody"}, false},
		{[]string{"--nodes", "2"}, false},
		{[]string{"--sharded", "--faults", "replicas,dead-node"}, true},
		{[]string{"--faults", "dead-node"}, false},
		{[]string{"--sharded", "--nodes", "3"}, false},
		{[]string{"--sharded", "--mixed"}, true},
		{[]string{"now"}, false},
	} {
		got, err := parse(c.args)
		if (err == nil) != c.good {
			t.Errorf("%q: %v", c.args, err)
		}
		if err == nil && len(got.faults) == 0 {
			t.Errorf("%q: no faults", c.args)
		}
	}
	names := map[string]bool{}
	for _, f := range faults() {
		if names[f.name] || f.make == nil || f.what == "" {
			t.Errorf("%q is not a fault of its own", f.name)
		}
		names[f.name] = true
	}
}
