package integration

import (
	"testing"

	"coordd/integration/internal/rig"
	"coordd/internal/health"
	"coordd/internal/testing/testrig/cluster"
)

func TestStatusThroughFailures(t *testing.T) {
	t.Parallel()
	bin := rig.Binary(t)
	c := cluster.Start(t, cluster.Options{Binary: bin, Args: []string{"--groups", "2"}})
	c.Nodes[0].Args = append(c.Nodes[0].Args, "--groups", "5")
	c.Nodes[0].Restart(t)
	c.Nodes[0].WaitReady(t)
	if got := c.Nodes[0].Do(t, "CONFIG", "GET", "groups").Elems[1].Str; got != "2" {
		t.Errorf("CONFIG GET groups = %s, want the cluster's 2", got)
	}
	c.Nodes[0].AwaitStatus(t, bin, func(r health.Report) bool {
		return r.State == health.Healthy && r.FailureTolerance == 1 && r.Groups[1].SlotCount()+r.Groups[2].SlotCount() == 16384
	})

	frozen := c.Others(c.Leader(t))[0]
	frozen.Pause(t)
	alive := c.Others(frozen)
	alive[0].AwaitStatus(t, bin, func(r health.Report) bool {
		return r.State == health.Degraded && r.FailureTolerance == 0
	})
	alive[1].Kill(t)
	alive[0].AwaitStatus(t, bin, func(r health.Report) bool {
		return r.State == health.Unavailable && r.Groups[1].HealthyVoters == 1 && len(r.Nodes) == 3
	})
}
