package simulation

import (
	"strings"
	"testing"
	"time"

	"coordd/integration/internal/sim"
	"coordd/internal/testing/testrig/cluster"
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

// A new group has the settings of the cluster, whether the node that resharded hosts it or one that joined later.
func TestNewGroupHasClusterSettings(t *testing.T) {
	for joins := range 2 {
		simulate(t, 1, "--replicas 1", func(t *testing.T, c *sim.Cluster) {
			n, key := c.Nodes[0], keysOfGroups(2)[1]
			expect(t, n, "CONFIG SET script-max-steps 5000 notify-keyspace-events Ex", "OK")
			for range joins {
				c.Add(t)
			}
			c.StartAll(t)
			reshardTo(t, c, 2)
			for _, n := range c.Nodes {
				expect(t, n, `EVAL "for i = 1, 1e5 do end return 1" 1 `+key, "-...script-max-steps...")
				events := subscribe(t, n, "__keyevent@0__:expired")
				expect(t, n, "SET "+key+" v PX 1", "OK")
				events.receive("[message ... " + key + "]")
			}
		})
	}
}

// requireTrimmed adds 9 entries to a new stream and checks how many approximate trimming to 4 removes.
func requireTrimmed(t *testing.T, n *cluster.Node, key, want string) {
	t.Helper()
	repeat(t, n, 9, "XADD "+key+" * f v", "...-...")
	expect(t, n, "XTRIM "+key+" MAXLEN ~ 4", want)
}

func TestStreamStateAndSettingsReachNewGroups(t *testing.T) {
	simulate(t, 1, "--stream-node-max-entries 3 --stream-idmp-duration 600", func(t *testing.T, c *sim.Cluster) {
		n, tag := c.Nodes[0], keysOfGroups(2)[1]
		add := "XADD " + tag + "moved IDMP p a * f v"
		id := n.Do(t, strings.Fields(add)...).Str
		reshardTo(t, c, 2)
		expect(t, n, add, id)
		requireTrimmed(t, n, tag+"started", ":3")
		playLines(twoGroupKeys.Replace(`
			CONFIG SET stream-idmp-duration 0 -> -...between 1 and 86400 inclusive...
			CONFIG SET stream-idmp-maxsize 10001 -> -...between 1 and 10000 inclusive...
			CONFIG SET stream-idmp-maxsize 5 stream-node-max-entries 2 -> OK
			XADD @b 1 f v -> 1-0
			XINFO STREAM @b -> ...idmp-duration :600 idmp-maxsize :5 ...`), connect(t, n))
		requireTrimmed(t, n, tag+"set", ":4")
	})
}

func TestElectionTimeoutFollowsAHigherHeartbeatTimeout(t *testing.T) {
	for heartbeat, want := range map[string]string{"2s": "2s", "100ms": "500ms"} {
		simulate(t, 1, "--heartbeat-timeout "+heartbeat, func(t *testing.T, c *sim.Cluster) {
			expect(t, c.Nodes[0], "CONFIG GET election-timeout", "[election-timeout "+want+"]")
		})
	}
}
