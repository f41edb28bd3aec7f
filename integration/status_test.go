package integration

import (
	"fmt"
	"regexp"
	"strconv"
	"testing"
	"time"

	"coordd/integration/cluster"
	"coordd/internal/health"
	"coordd/ring"
)

func TestStatusThroughFailures(t *testing.T) {
	t.Parallel()
	bin := binary(t)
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

	frozen := freezeUntilInfoShowsLag(t, c)
	alive := c.Others(frozen)
	alive[0].AwaitStatus(t, bin, func(r health.Report) bool {
		return r.State == health.Degraded && r.FailureTolerance == 0
	})
	alive[1].Kill(t)
	alive[0].AwaitStatus(t, bin, func(r health.Report) bool {
		return r.State == health.Unavailable && r.Groups[1].HealthyVoters == 1 && len(r.Nodes) == 3
	})
}

// freezeUntilInfoShowsLag returns a follower that it has paused. INFO lists a silent
// follower for a few seconds only, so a slow machine may need several attempts.
func freezeUntilInfoShowsLag(t *testing.T, c *cluster.Cluster) (frozen *cluster.Node) {
	key := "k"
	for ring.New(2).Owner(ring.SlotOf(key)) != 1 {
		key += "k"
	}
	cluster.Poll(t, time.Minute, "lag in INFO replication", func() error {
		leader := c.Leader(t)
		frozen = c.Others(leader)[0]
		frozen.Pause(t)
		time.Sleep(1100 * time.Millisecond) // lag is in whole seconds
		// A write to the first group. If an election makes it fail, so does this attempt.
		_, _ = cluster.Do(leader.Addr, "SET", key, "v")
		info, err := leader.Info("replication")
		if m := regexp.MustCompile(`offset=(\d+),lag=[1-9]`).FindStringSubmatch(info["slave0"] + info["slave1"]); m != nil {
			behind, _ := strconv.Atoi(m[1])
			if ahead, _ := strconv.Atoi(info["master_repl_offset"]); 0 < behind && behind < ahead {
				return nil
			}
		}
		frozen.Resume(t)
		return fmt.Errorf("%v, error %v", info, err)
	})
	return frozen
}
