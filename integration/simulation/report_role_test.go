package simulation

import (
	"testing"
	"time"

	"coordd/integration/internal/sim"
	"coordd/internal/testing/testrig/cluster"
)

func TestReportRole(t *testing.T) {
	eachGrouping(t, func(t *testing.T, c *sim.Cluster) {
		check := func(n *cluster.Node, role string) {
			expect(t, n, "INFO replication", "...role:master\r\nconnected_slaves:...")
			expect(t, n, "HELLO 2", "[... role master ...]")
			expect(t, n, "ROLE", role)
		}
		for _, n := range c.Nodes {
			expect(t, n, "CONFIG SET report-role replica", "-ERR ...actual...master...")
			expect(t, n, "CONFIG SET report-role master", "OK")
			check(n, "[master ...]")
			expect(t, n, "CONFIG SET report-role actual", "OK")
		}
		leader, follower, other := roles(t, c)
		expect(t, follower, "CONFIG SET report-role master", "OK")
		expect(t, other, "ROLE", "[slave ...]")
		leader.Pause(t)
		other.Pause(t)
		time.Sleep(failoverTime) // until it has lost its leader
		check(follower, "-CLUSTERDOWN no leader ...")
		leader.Resume(t)
		other.Resume(t)
		time.Sleep(2 * failoverTime) // for an election, and the transfers that follow it
		check(follower, "[master ...]")
	})
}
