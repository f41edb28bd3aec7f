package simulation

import (
	"testing"
	"time"

	"coordd/integration/internal/sim"
	"coordd/internal/testrig/cluster"
)

// requireMasterRole returns how long the replies took.
func requireMasterRole(t *testing.T, n *cluster.Node) time.Duration {
	t.Helper()
	conn := connect(t, n)
	began := time.Now()
	conn.expect("INFO replication", "...role:master\r\nconnected_slaves:...")
	conn.expect("HELLO 2", "[... role master ...]")
	conn.expect("ROLE", "[master ...]")
	return time.Since(began)
}

func TestReportRole(t *testing.T) {
	const clientsSuspectAfter = 400 * time.Millisecond
	eachGrouping(t, func(t *testing.T, c *sim.Cluster) {
		for _, n := range c.Nodes {
			expect(t, n, "CONFIG SET report-role replica", "-ERR ...actual...master...")
			expect(t, n, "CONFIG SET report-role master", "OK")
			if took := requireMasterRole(t, n); took > clientsSuspectAfter/4 {
				t.Errorf("%s took %v in a healthy cluster", n.Name, took)
			}
			expect(t, n, "CONFIG SET report-role actual", "OK")
		}
		leader, follower, other := roles(t, c)
		expect(t, follower, "CONFIG SET report-role master", "OK")
		expect(t, other, "ROLE", "[slave ...]")
		leader.Pause(t)
		other.Pause(t)
		time.Sleep(failoverTime) // until it has lost its leader
		if took := requireMasterRole(t, follower); took < 2*clientsSuspectAfter || took > 2*time.Second {
			t.Errorf("a node without a leader took %v", took)
		}
	})
}
