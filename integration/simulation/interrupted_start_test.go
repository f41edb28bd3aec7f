package simulation

import (
	"strings"
	"testing"
	"time"

	"coordd/integration/internal/sim"
	"coordd/internal/testing/short"
	"coordd/internal/testing/simnet"
)

// A joining node is stopped after each round trip of its start.
func TestStopDuringTheStart(t *testing.T) {
	short.Skip(t)
	const roundTrip = 100 * time.Millisecond
	stayed := 0
	for after := time.Duration(0); after <= 12*roundTrip; after += roundTrip {
		simulate(t, 3, "--leave-on-shutdown yes", func(t *testing.T, c *sim.Cluster) {
			added := c.Add(t)
			m := sim.MachineOf(added)
			m.ChangeLink(func(l *simnet.Link) { l.Delay = roundTrip / 2 })
			added.Start(t)
			time.Sleep(after)           // the start gets this far
			_ = m.Stop(operationLimit)  // the start ends with its context's error
			time.Sleep(2 * time.Second) // a join that was sent takes effect
			report, err := c.Nodes[0].Report()
			if err != nil || m.Running() {
				t.Fatalf("stopped after %v: running is %v, status error %v", after, m.Running(), err)
			}
			if len(report.Nodes) == 3 {
				return
			}
			stayed++
			if after <= roundTrip {
				t.Errorf("stopped after %v, the node went on to join", after)
			}
			if !strings.Contains(added.Log(), "without having left") {
				t.Errorf("stopped after %v, the node stays a member without a warning", after)
			}
		})
	}
	if stayed == 0 {
		t.Error("no stop came between the join and the end of the start")
	}
}

// A frozen node in the join list keeps a round of hellos open after the others have answered.
func TestStoppedNodeDoesNotJoin(t *testing.T) {
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
		leader, frozen, _ := roles(t, c)
		frozen.Pause(t)
		added := c.Add(t)
		startWith(t, added, "", c.Nodes[:3])
		time.Sleep(100 * time.Millisecond) // the others answer

		_ = sim.MachineOf(added).Stop(operationLimit) // the start ends with its context's error
		frozen.Resume(t)
		time.Sleep(2 * time.Second) // a join that was sent takes effect
		report, err := leader.Report()
		if err != nil || len(report.Nodes) != 3 {
			t.Fatalf("the cluster has %d nodes, want 3; status error %v", len(report.Nodes), err)
		}
	})
}
