package simulation

import (
	"strings"
	"testing"
	"time"

	"coordd/integration/internal/sim"
	"coordd/internal/testing/testrig/cluster"
)

// readRoutes are the ways in which a read reaches a stream KEY, with the last reply if it is absent.
// OTHER is in another group.
var readRoutes = []struct{ commands, absent string }{
	{"EXISTS KEY", ":0"},
	{"READONLY; EXISTS KEY", ":0"},
	{"EXISTS OTHER KEY", ":0"},
	{"EXISTS OTHER; XLEN KEY", ":0"},
	{"XRANGE KEY - +", "[]"},
	{"XREAD BLOCK 1 STREAMS KEY 0", "nil[]"},
	{"MULTI; EXISTS KEY; EXEC", "[:0]"},
	{"MULTI; EXISTS OTHER; EXISTS KEY; EXEC", "[:0 :0]"},
	{"WATCH KEY; EXISTS KEY; MULTI; PING; EXEC", "[PONG]"},
	{"CLIENT TRACKING ON; EXISTS KEY", ":0"},
	{`EVAL_RO "return redis.call('exists', KEYS[1])" 1 KEY`, ":0"},
	{`EVAL_RO "return redis.call('exists', KEYS[1], KEYS[2])" 2 OTHER KEY`, ":0"},
}

func TestReadsBetweenBatchesOfExpiry(t *testing.T) {
	for _, reads := range []string{"quorum", "lease"} {
		t.Run(reads, func(t *testing.T) {
			simulate(t, 3, "--groups 2 --reads "+reads, func(t *testing.T, c *sim.Cluster) {
				checkReadRoutes(t, true, c.Nodes...)
			})
		})
	}
	t.Run("one replica", func(t *testing.T) {
		simulateSpread(t, "", func(t *testing.T, first, second, outsider *cluster.Node) {
			checkReadRoutes(t, false, first, second, outsider)
		})
	})
}

// checkReadRoutes reads while a key is due. Another has just expired, so the next tick is still to come.
func checkReadRoutes(t *testing.T, replicated bool, nodes ...*cluster.Node) {
	const syncTime = 20 * time.Millisecond
	time.Sleep(10 * time.Second) // for the leaders to spread
	keys := keysOfGroups(2)
	due, unrelated := keys[0]+"due", keys[0]+"absent"
	const create = `EVAL "redis.call('set', KEYS[1] .. 1, 1, 'px', 200) redis.call('xadd', KEYS[1], '*', 1, 1) ` +
		`return redis.call('pexpire', KEYS[1], 205)" 1 `
	setSyncTime := func(d time.Duration) {
		for _, n := range nodes {
			sim.MachineOf(n).SetSyncTime(d)
		}
	}
	for _, n := range nodes {
		for _, route := range readRoutes {
			read := func(key string) {
				lines := strings.Split(strings.NewReplacer(" KEYS", " KEYS", " KEY", " "+key, "OTHER", keys[1]).Replace(route.commands), "; ")
				c := connect(t, n).send(lines...)
				for range lines[1:] {
					c.receive("...")
				}
				c.receive(route.absent)
			}
			read(unrelated) // the first may load a script, or subscribe to a group's changes
			expect(t, n, create+due, ":1")
			time.Sleep(210 * time.Millisecond)
			setSyncTime(syncTime)
			began := time.Now()
			read(unrelated)
			logged := !replicated && strings.Contains(route.commands, "BLOCK") // a node without a replica waits in the log's queue
			if took := time.Since(began); took >= syncTime && !logged {
				t.Errorf("%s: took %v while another key was due", route.commands, took)
			}
			setSyncTime(0)
			read(due)
		}
	}
}

func TestChangesBetweenBatchesOfExpiry(t *testing.T) {
	for _, groups := range []string{"1", "2"} {
		simulate(t, 3, "--groups "+groups, func(t *testing.T, c *sim.Cluster) {
			for _, n := range c.Nodes {
				for _, watch := range []string{"KEY due", "PREFIX d"} {
					expect(t, n, "SET {due}earlier 1 PX 200", "OK")
					expect(t, n, "SET due 1 PX 205", "OK")
					expired := time.After(210 * time.Millisecond)
					cursor := expect(t, n, "CHANGES "+watch+" FROM $", "[...").Elems[0].Str
					<-expired
					expect(t, n, "CHANGES "+watch+" FROM "+cursor, "...expire...")
				}
			}
		})
	}
}

// The leader still has its majority, but no entry is committed.
func TestReadOfADueKeyWhileTheLogStalls(t *testing.T) {
	for _, reads := range []string{"quorum", "lease"} {
		t.Run(reads, func(t *testing.T) { checkReadInStall(t, reads) })
	}
}

func checkReadInStall(t *testing.T, reads string) {
	simulate(t, 3, "--request-timeout 300ms --reads "+reads, func(t *testing.T, c *sim.Cluster) {
		leader, follower, _ := roles(t, c)
		expect(t, follower, "SET stays 1", "OK")
		expect(t, follower, "SET due 1 PX 100", "OK")
		for _, m := range c.Machines() {
			m.SetSyncTime(900 * time.Millisecond)
		}
		time.Sleep(110 * time.Millisecond)
		for _, n := range []*cluster.Node{leader, follower} {
			requireDuration(t, 0, 350*time.Millisecond, func() {
				connect(t, n).send("GET stays", "GET due", "GET due").receive("1", "-CLUSTERDOWN...", "-CLUSTERDOWN...")
			})
			requireDuration(t, 0, 60*time.Millisecond, func() {
				connect(t, n).send("READONLY", "GET due").receive("OK", "1")
			})
		}
		for _, m := range c.Machines() {
			m.SetSyncTime(0)
		}
		time.Sleep(failoverTime)
		expect(t, follower, "GET due", "nil")
	})
}

func TestReadOnlyNeedsNoLeaderForADueKey(t *testing.T) {
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
		_, follower, _ := roles(t, c)
		expect(t, follower, "SET due 1 PX 100", "OK")
		expect(t, follower, "GET due", "1")
		c.Isolate(sim.MachineOf(follower))
		time.Sleep(200 * time.Millisecond)
		requireDuration(t, 0, 60*time.Millisecond, func() {
			connect(t, follower).send("READONLY", "GET due").receive("OK", "1")
		})
	})
}

// setRoundTrip delays the links among three nodes.
func setRoundTrip(c *sim.Cluster, roundTrip time.Duration) {
	machines := c.Machines()
	for i, m := range machines {
		c.Net.SetDelay(m.Host(), machines[(i+1)%len(machines)].Host(), roundTrip/2)
	}
	time.Sleep(time.Second) // the nodes adapt to it
}

func TestADistantReadTakesOneRoundTrip(t *testing.T) {
	const roundTrip = 150 * time.Millisecond
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
		setRoundTrip(c, roundTrip)
		for _, n := range c.Nodes {
			requireDuration(t, roundTrip, roundTrip*11/10, func() { expect(t, n, "GET key", "nil") })
		}
	})
}

// A node without a replica sends its clients' reads in shared batches.
func TestForwardedReadsPassThoseThatWaitForABacklog(t *testing.T) {
	simulateSpread(t, "", func(t *testing.T, first, _, outsider *cluster.Node) {
		const syncTime = 100 * time.Millisecond // for each of ten entries
		key := keysOfGroups(2)[0]
		expect(t, outsider, "HSET "+key+"hash due 1 stays 1", ":2")
		expect(t, outsider, `EVAL "for i = 1, 10000 do redis.call('set', KEYS[1] .. i, 1, 'px', 1000) end" 1 `+key, "nil")
		expect(t, outsider, "HPEXPIRE "+key+"hash 1001 FIELDS 1 due", "[:1]")
		sim.MachineOf(first).SetSyncTime(syncTime)
		time.Sleep(time.Second + 3*syncTime)
		defer expect(t, first, "INFO stats", "...keyspace_misses:41...") // each GET has run once
		for range 20 {
			c := connect(t, outsider).send("GET "+key, "HKEYS "+key+"hash", "GET "+key)
			defer c.receive("nil", "[stays]", "nil")
			time.Sleep(5 * time.Millisecond)
		}
		time.Sleep(2 * syncTime) // until log time has passed those reads
		requireDuration(t, 0, syncTime/10, func() { expect(t, outsider, "GET "+key, "nil") })
	})
}

// The first run ends at the call that depends on a deadline, so the script never acts on that call's reply.
func TestAScriptSeesNoDiscardedReply(t *testing.T) {
	simulate(t, 1, "", func(t *testing.T, c *sim.Cluster) {
		n := c.Nodes[0]
		expect(t, n, "SET stays 1", "OK")
		for _, wrong := range []string{
			"#redis.call('keys', '*') ~= 1",
			"redis.pcall('get', 'due')",
			"not pcall(redis.call, 'get', 'due')",
		} {
			expect(t, n, "SET earlier 1 PX 200", "OK")
			expect(t, n, "SET due 1 PX 205", "OK")
			time.Sleep(210 * time.Millisecond) // between two batches of expiry
			expect(t, n, `EVAL_RO "if `+wrong+` then redis.call('strlen', 'stays') end return 1" 0`, ":1")
			if stats := n.Do(t, "INFO", "commandstats").Str; strings.Contains(stats, "strlen") {
				t.Fatalf("a run has seen that %s", wrong)
			}
		}
	})
}
