package simulation

import (
	"testing"
	"time"

	"coordd/integration/internal/sim"
)

// A setting of the cluster reaches every node, and survives snapshots and restarts. A node's own does neither.
func TestConfigOfTheCluster(t *testing.T) {
	simulate(t, 3, "--snapshot-entries 50", func(t *testing.T, c *sim.Cluster) {
		const getEvents = "CONFIG GET notify-keyspace-events"
		requireEvents := func(want string) {
			settle()
			for _, n := range c.Nodes {
				expect(t, n, getEvents, "[notify-keyspace-events "+want+"]")
			}
		}
		one, other := c.Nodes[0], c.Nodes[1]
		connect(t, one).send("CONFIG SET notify-keyspace-events KEA timeout 77", getEvents, "CONFIG GET timeout").
			receive("OK", "[notify-keyspace-events AKE]", "[timeout 77]")
		requireEvents("AKE")
		expect(t, other, "CONFIG GET timeout", "[timeout 0]")
		repeat(t, other, 200, "INCR n", ":...")
		c.KillAll(t)
		c.StartAll(t)
		requireEvents("AKE")
		expect(t, one, "CONFIG GET timeout", "[timeout 0]")
		connect(t, other).send("FLUSHALL", `CONFIG SET notify-keyspace-events ""`).receive("OK", "OK")
		requireEvents("")
		c.RequireEqual(t, 1)
	})
}

func TestPasswordOfTheCluster(t *testing.T) {
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
		admin := connect(t, c.Nodes[0])
		admin.expect("CONFIG SET requirepass sesame", "OK")
		settle()
		for _, n := range c.Nodes {
			connect(t, n).send("GET k", "AUTH sesame").receive("-NOAUTH ...", "OK")
		}
		// A node asks for it as soon as it listens, even before it knows how much of its log is committed.
		restarted := c.Nodes[1]
		restarted.Kill(t)
		c.Nodes[2].Kill(t)
		restarted.Start(t)
		reply, err := restarted.Try("PING")
		for began := time.Now(); err != nil && time.Since(began) < failoverTime; time.Sleep(time.Millisecond) {
			reply, err = restarted.Try("PING")
		}
		if !replyMatches(formatReply(reply), "-NOAUTH ...") {
			t.Errorf("a node that has just started answers %q (error: %v)", reply.Str, err)
		}
		c.Nodes[2].Start(t)
		admin.expect(`CONFIG SET requirepass ""`, "OK")
		c.StartAll(t)
	})
}
