package simulation

import (
	"testing"
	"time"

	"coordd/integration/internal/sim"
)

// Only time without a leader extends a lock, and not time in which nobody writes.
func TestLockExpiresOnTimeInAnIdleCluster(t *testing.T) {
	const ttl = 20 * time.Second
	for _, test := range []struct {
		name       string
		killLeader bool
		late       time.Duration
	}{
		{"with one leader", false, settleTime},
		{"across a failover", true, failoverTime},
	} {
		t.Run(test.name, func(t *testing.T) {
			simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
				leader, follower, _ := roles(t, c)
				requireDuration(t, ttl-time.Millisecond, ttl+test.late, func() { // log time counts whole milliseconds
					expect(t, follower, "LOCK key holder 20000", ":...")
					time.Sleep(ttl * 3 / 4)
					if test.killLeader {
						sim.MachineOf(leader).Kill()
					}
					expect(t, follower, "LOCK key waiter 1000 WAIT 0", ":...")
				})
			})
		})
	}
}
