package simulation

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"coordd/integration/internal/sim"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

func TestAWipedFirstNodeCreatesNoSecondCluster(t *testing.T) {
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte("0123456789abcdefghij"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, way := range map[string]struct {
		flags   string
		removed bool
	}{
		"a secret":            {flags: "--cluster-secret-file " + secret},
		"removed":             {flags: "--cluster-secret-file " + secret, removed: true},
		"only a peer address": {}, // which every simulated node is given
	} {
		flags, removed := way.flags, way.removed
		t.Run(name, func(t *testing.T) {
			short.Skip(t)
			sim.Run(t, cluster.Options{Nodes: 3}, func(t *testing.T, c *sim.Cluster) {
				first, machine := c.Nodes[0], sim.MachineOf(c.Nodes[0])
				machine.Start(t, strings.Fields(flags))
				awaitReady(t, first)
				for _, n := range c.Others(first) {
					startWith(t, n, flags, c.Nodes[:1])
					awaitReady(t, n)
				}
				time.Sleep(failoverTime)
				id := expect(t, first, "CLUSTER MYID", "...").Str
				expect(t, first, "LOCK report alice 600000", ":1")
				machine.Kill()
				machine.Wipe()
				time.Sleep(time.Minute)
				if removed {
					expect(t, c.Nodes[1], "CLUSTER FORGET "+id, "OK")
					time.Sleep(failoverTime)
				}

				machine.Start(t, strings.Fields(flags))
				for began := time.Now(); machine.Running(); time.Sleep(time.Millisecond) {
					if machine.Ready() || time.Since(began) > time.Minute {
						t.Fatal("the node serves, or waits")
					}
				}
				if err := machine.Err(); !strings.Contains(fmt.Sprint(err), "--self-repair yes") {
					t.Fatalf("it has ended with %v", err)
				}
				startWith(t, first, flags+" --self-repair yes", c.Nodes[1:2])
				awaitReady(t, first)
				expect(t, first, "LOCK report bob 600000", "nil")
			})
		})
	}
}
