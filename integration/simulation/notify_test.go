package simulation

import (
	"testing"

	"coordd/integration/internal/sim"
	"coordd/internal/testing/testrig/cluster"
)

// CONFIG SET on one node switches on the events of all nodes. That includes misses, of reads and of
// scripts in the log.
func TestKeyspaceEventsOfAllNodes(t *testing.T) {
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
		s := connect(t, c.Nodes[1])
		s.expect("PSUBSCRIBE __key*", "[psubscribe __key* :1]")
		for _, n := range c.Nodes {
			expect(t, n, "GET silent", "nil")
		}
		const event = "[pmessage __key* __keyevent@0__:"
		expect(t, c.Nodes[0], "CONFIG SET notify-keyspace-events E$m", "OK")
		settle()
		for _, n := range c.Nodes {
			expect(t, n, "GET away", "nil")
			s.receive(event + "keymiss away]")
			expect(t, n, "MGET a b a", "[nil nil nil]")
			s.receive(event+"keymiss a]", event+"keymiss b]", event+"keymiss a]")
			expect(t, n, `EVAL "redis.call('GET', 's') redis.call('SET', 's', 'v') redis.call('GET', 's') return redis.call('DEL', 's')" 1 s`, ":1")
			s.receive(event+"keymiss s]", event+"set s]")
			connect(t, n).send("SET there v", "GET there").receive("OK", "v")
			s.receive(event + "set there]")
		}
		expect(t, c.Nodes[0], "CONFIG SET notify-keyspace-events K$", "OK")
		settle()
		for _, n := range c.Nodes {
			expect(t, n, "SET watched 1", "OK")
			s.receive("[pmessage __key* __keyspace@0__:watched set]")
		}
		c.RequireEqual(t, 1)
	})
}

// A silent peer holds up the start of the only host of a group, which leads it meanwhile.
func TestStartingLeaderRecordsKeyspaceEvents(t *testing.T) {
	simulate(t, 5, "--replicas 1 --notify-keyspace-events E$ --heartbeat-timeout 100ms", func(t *testing.T, c *sim.Cluster) {
		var host *cluster.Node
		for _, n := range c.Nodes {
			if r, err := n.Raft(1); err == nil && r.Role == "leader" {
				host = n
			}
		}
		other, silent := c.Others(host)[0], c.Others(host)[1]
		events := subscribe(t, other, "__keyevent@0__:set")
		silent.Pause(t)
		host.Kill(t)
		host.Start(t)
		expect(t, other, "SET during 1", "OK")
		if sim.MachineOf(host).Ready() {
			t.Fatal("the node has finished its start, so the test shows nothing")
		}
		awaitReady(t, host)
		expect(t, other, "SET after 1", "OK")
		events.receive("...during...", "...after...")
	})
}
