package simulation

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/integration/internal/sim"
	"coordd/internal/testing/testrig/cluster"
)

// pressureTime is enough for every node to notice that one is short of memory or disk space, and to evict.
const pressureTime = 3 * time.Second

// hugeReserve makes any disk critically low.
const hugeReserve = "1000000000gb"

// setLimits runs CONFIG SET, and waits until the limits have taken effect.
func setLimits(t *testing.T, n *cluster.Node, settings string) {
	t.Helper()
	expect(t, n, "CONFIG SET "+settings, "OK")
	time.Sleep(pressureTime)
}

// writeMegabyte sets 1,000 keys in one pipeline.
func writeMegabyte(t *testing.T, n *cluster.Node, prefix int) {
	t.Helper()
	var lines []string
	for i := range 1000 {
		lines = append(lines, fmt.Sprint("SET ", prefix, ":", i, " ", strings.Repeat("x", 1000)))
	}
	connect(t, n).send(lines...).receive(slices.Repeat([]string{"OK"}, len(lines))...)
}

// requireEvicted checks that a node is within its memory limit, and has evicted more than so many keys.
func requireEvicted(t *testing.T, n *cluster.Node, limit, keys int) {
	t.Helper()
	time.Sleep(pressureTime)
	info, err := n.Info("everything")
	used, _ := strconv.Atoi(info["used_memory"])
	evicted, _ := strconv.Atoi(info["evicted_keys"])
	if used == 0 || used > limit || evicted <= keys {
		t.Errorf("%s uses %d bytes after %d evictions (error: %v)", n.Name, used, evicted, err)
	}
}

func TestCacheAcceptsWritesOnEveryNode(t *testing.T) {
	simulate(t, 3, "--groups 2 --maxmemory 1mb --maxmemory-policy allkeys-lfu --lfu-log-factor 0", func(t *testing.T, c *sim.Cluster) {
		expect(t, c.Nodes[0], "SET hot v", "OK")
		repeat(t, c.Nodes[0], 20, "GET hot", "v")
		time.Sleep(pressureTime)
		for i, n := range c.Nodes {
			if freq := n.Do(t, "OBJECT", "FREQ", "hot").Int; freq <= 10 {
				t.Errorf("the reads have not reached %s: the frequency is %d", n.Name, freq)
			}
			writeMegabyte(t, n, i)
		}
		for _, n := range c.Nodes {
			requireEvicted(t, n, 1<<20, 1500)
			expect(t, n, "GET hot", "v")
		}
	})
}

// Queues, locks and leased keys are not evicted.
func TestEvictionContinuesAfterLeaderKill(t *testing.T) {
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
		leader, follower, _ := roles(t, c)
		client := connect(t, leader)
		playLines(`
			RESERVE queue worker PX 1000 -> nil...
			LPUSH queue a -> :1
			LOCK lock me 600000 -> :...
			CONFIG SET maxmemory-policy allkeys-lru maxmemory 512kb -> OK`, client)
		lease := grantLease(client)
		for i := range 20 {
			client.expect(fmt.Sprint("LEASE DO ", lease, " SET leased:", i, " v"), "OK")
		}
		writeMegabyte(t, leader, 0)
		leader.Kill(t)
		for i := range 7 {
			writeMegabyte(t, follower, i+1)
		}
		requireEvicted(t, c.Leader(t), 512<<10, 0)
		c.StartAll(t)
		c.RequireEqual(t, 1)
		expect(t, leader, "EXISTS queue lock", ":2")
		if kept := len(leader.Do(t, "KEYS", "leased:*").Elems); kept != 20 {
			t.Errorf("%d of 20 leased keys are left", kept)
		}
	})
}

// An eviction is an event, invalidates caches and fails a transaction that watches the key.
func TestEvictionIsObservable(t *testing.T) {
	simulate(t, 1, "--notify-keyspace-events Ee", func(t *testing.T, c *sim.Cluster) {
		n := c.Nodes[0]
		events, cache, tx := subscribe(t, n, "__keyevent@0__:evicted"), connectTracking(t, n, ""), connect(t, n)
		tx.send("SET k v", "WATCH k").receive("OK", "OK")
		cache.expect("GET k", "v")
		setLimits(t, n, "maxmemory-policy allkeys-lru maxmemory 1")
		events.receive("[message __keyevent@0__:evicted k]")
		cache.receive(">[invalidate [k]]")
		expect(t, n, "LPUSHX absent v", "-OOM ...")
		tx.send("CONFIG SET maxmemory 0", "MULTI", "INCR n", "EXEC").receive("OK", "OK", "QUEUED", "nil[]")
	})
}

func TestMovesEvictNothing(t *testing.T) {
	simulate(t, 1, "--maxmemory-policy allkeys-lru --maxmemory 6500kb", func(t *testing.T, c *sim.Cluster) {
		n := c.Nodes[0]
		for i := range 100 { // 5 MB, which would exceed the limit if a third of it counted twice
			n.Do(t, "SET", fmt.Sprint("k", i), strings.Repeat("x", 50_000))
		}
		for _, groups := range []int{2, 1, 2} {
			reshardTo(t, c, groups)
			expect(t, n, "DBSIZE", ":100")
		}
		expect(t, n, "CONFIG SET maxmemory 1mb", "OK")
		requireEvicted(t, n, 1<<20, 75) // moved keys too
	})
}

// A node that is short of something refuses writes to its own group only, and is given no slots.
func TestShrinkWaitsForMemoryAndDiskSpace(t *testing.T) {
	for limit, test := range map[string]struct{ value, refusal, remedy string }{
		"maxmemory":    {"1mb", "-OOM ...", "DEL @a"},
		"disk-reserve": {hugeReserve, "-DISKFULL ...", "CONFIG SET disk-reserve 1mb"},
	} {
		t.Run(limit, func(t *testing.T) {
			simulateSpread(t, "--maxmemory-policy volatile-lru --disk-reserve 1mb", func(t *testing.T, first, second, _ *cluster.Node) {
				keys := keysOfGroups(2)
				first.Do(t, "SET", keys[0], strings.Repeat("x", 2<<20))
				setLimits(t, first, limit+" "+test.value)
				for _, n := range []*cluster.Node{first, second} {
					connect(t, n).send("SET "+keys[0]+"2 v", "SET "+keys[1]+" v").receive(test.refusal, "OK")
				}
				second.Do(t, "CLUSTER", "RESHARD", "START", "1")
				time.Sleep(pressureTime)
				expect(t, second, "CLUSTER RESHARD STATUS", "..."+limit+"...")
				expect(t, second, "SET "+keys[1]+" v", "OK") // the first group would refuse it
				first.Do(t, strings.Fields(twoGroupKeys.Replace(test.remedy))...)
				second.WaitLayout(t, cluster.Layout{Nodes: 3, Replicas: 1, Groups: 1})
				expect(t, second, "GET "+keys[1], "v")
			})
		})
	}
}

func TestMemoryLimitWithoutReplica(t *testing.T) {
	simulateSpread(t, "--maxmemory-policy volatile-lfu --lfu-log-factor 0", func(t *testing.T, first, second, _ *cluster.Node) {
		client, keys, large := connect(t, second), keysOfGroups(2), strings.Repeat("0123456789", 1<<20)
		second.Do(t, "SET", keys[0], large)
		client.send("GET "+keys[0], "GETRANGE "+keys[0]+" 1 3").receive(large, "123") // a reply of several chunks
		sha := second.Do(t, "SCRIPT", "LOAD", "return redis.call('OBJECT', 'FREQ', KEYS[1])").Str
		if freq := second.Do(t, "EVALSHA", sha, "1", keys[0]).Int; freq < 5 {
			t.Errorf("OBJECT FREQ in a script is %d", freq)
		}
		setLimits(t, second, "maxmemory 1mb")
		client.expect("SET "+keys[0]+"2 v", "-OOM ...")
		expect(t, first, "SET "+keys[1]+" v", "OK")
		setLimits(t, second, "maxmemory-policy allkeys-lru")
		client.send("EXISTS "+keys[0], "SET "+keys[0]+"2 v", "GET "+keys[1]).receive(":0", "OK", "v")
	})
}

func TestLowDiskOfAFollower(t *testing.T) {
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
		const deleteKey = "return(redis.call('del','k'))"
		_, low, n := roles(t, c)
		client := connect(t, n)
		names := strings.NewReplacer(
			"@lease", grantLease(client), "@token", formatReply(client.expect("LOCK held me 600000", ":...")),
			"@known", n.Do(t, "SCRIPT", "LOAD", "return 1").Str, "@sha", redis.NewScript(deleteKey).Hash(), "@large", strings.Repeat("x", 5000))
		client.send("SET k v", "CHANGES KEY k FROM $").receive("OK", "[...]")
		waiter := block(t, n, "LOCK held next 600000 WAIT 0")
		setLimits(t, low, "disk-reserve "+hugeReserve)
		playLines(names.Replace(`
			SET k v -> -DISKFULL ...
			GET k -> v
			SAVE -> OK
			LEASE RENEW @lease -> :3600000
			LOCK held me 600000 WAIT 1 -> @token
			CHANGES KEY k FROM $ -> [...]
			SCRIPT LOAD "return 1" -> @known
			PUBLISH c small -> :0
			EVAL "return redis.call('set', 'k', 'w')" 0 -> -DISKFULL ...
			EVAL "redis.call('del', 'k') return redis.call('set', 'k', 'w')" 0 -> -DISKFULL ...
			EVAL `+deleteKey+` 0 -> :1
			EVALSHA @sha 0 -> -NOSCRIPT ...
			EVAL "return 1" 0 @large -> -DISKFULL ...
			PUBLISH c @large -> -DISKFULL ...
			SCRIPT LOAD "return 2" -> -DISKFULL ...
			LEASE GRANT 1000 -> -DISKFULL ...
			LOCK new me 1000 WAIT 1 -> -DISKFULL ...
			RESERVE q w PX 1000 BLOCK 1 -> -DISKFULL ...
			CHANGES KEY new FROM $ -> -DISKFULL ...
			LEASE REVOKE @lease -> OK
			UNLOCK held me -> :1`), client)
		waiter.receiveToken(0)
		if status := n.Do(t, "CLUSTER", "STATUS").Str; strings.Count(status, "is low on disk space") != 1 {
			t.Errorf("status: %s", status)
		}
		setLimits(t, low, "disk-reserve 1mb")
		client.expect("SET k v", "OK")
	})
}

func TestFurtherSubscriptionsAreRefusedBeyondTheReserve(t *testing.T) {
	simulate(t, 1, "", func(t *testing.T, c *sim.Cluster) {
		n, client := c.Nodes[0], connect(t, c.Nodes[0])
		for i := range 40 { // far more than the reserve, before there is a limit
			n.Do(t, "LOCK", fmt.Sprint(i, strings.Repeat("x", 100_000)), "me", "600000")
		}
		setLimits(t, n, "maxmemory 1")
		playLines(strings.ReplaceAll(`
			LOCK probe me 1 -> @oom
			SUBSCRIBE`+strings.Repeat(" channel", 1000)+` -> @oom
			SUBSCRIBE first -> [subscribe first :1]
			SUBSCRIBE second -> @oom
			PSUBSCRIBE s* -> @oom
			SSUBSCRIBE second -> @oom
			PING -> [pong ]
			UNSUBSCRIBE first -> [unsubscribe first :0]
			PSUBSCRIBE f* -> [psubscribe f* :1]
			SUBSCRIBE second -> @oom`, "@oom", "-OOM command not allowed when leases, locks..."), client)
		setLimits(t, n, "maxmemory 0")
		client.expect("SUBSCRIBE second", "[subscribe second :2]")
	})
}

func TestRequestBudgetFollowsTheSmallestNode(t *testing.T) {
	simulate(t, 1, "", func(t *testing.T, c *sim.Cluster) {
		n, small := c.Nodes[0], c.Add(t)
		requireReplies := func(want string) {
			connect(t, n).send("DEL k", "SETRANGE k 3145728 x", "EVAL return(#string.rep('x',3e6)) 0").receive(":...", want, want)
		}
		requireReplies(":...")
		small.Args = append(small.Args, "--request-max-memory", "2mb")
		c.StartAll(t)
		time.Sleep(pressureTime)
		requireReplies("-...-max-memory...")
		setLimits(t, n, "request-max-memory 8mb")
		requireReplies(":...")
	})
}

func TestRequestsOverTheMemoryBudgetAreRefused(t *testing.T) {
	simulate(t, 1, "--request-max-memory 1mb", func(t *testing.T, c *sim.Cluster) {
		const oom = "-OOM the request is larger than 'request-max-memory'..."
		client, set := connect(t, c.Nodes[0]), func(bytes int) string { return "SET k " + strings.Repeat("x", bytes) }
		client.expect(set(2<<20), oom)
		for _, last := range []int{500_000, 10_000} { // discarded as it arrives, and refused when it is queued
			client.send("MULTI", set(1<<20-5000)).receive("OK", "QUEUED")
			client.send(set(last), "EXEC").receive(oom, "-EXECABORT ...")
		}
		for end, reply := range map[string]string{"RESET": "RESET", "DISCARD": "OK"} { // each frees the budget
			client.send("MULTI", set(900_000), end).receive("OK", "QUEUED", reply)
			client.expect(set(200_000), "OK")
		}
	})
}

func TestATransactionThatNeedsTooMuchWorkChangesNothing(t *testing.T) {
	const tooMuch = "-ERR the request needs more work than 'request-max-steps' allows; nothing was changed"
	simulate(t, 3, "--groups 3", func(t *testing.T, c *sim.Cluster) {
		keys, conn := keysOfGroups(3), connect(t, c.Nodes[0])
		conn.expect("RPUSH "+keys[0]+strings.Repeat(" 1", 50_000), ":50000")
		setLimits(t, c.Nodes[0], "request-max-steps 1000000")
		sort := "SORT " + keys[0] + " LIMIT 0 1"
		for _, test := range []struct{ counter, command string }{
			{keys[0] + "same", sort},
			{keys[1] + "split", sort},
			{keys[1] + "write", sort + " STORE " + keys[0] + "sorted"},
			{keys[1] + "copied", sort + " STORE " + keys[2]},
		} {
			conn.send("MULTI", "INCR "+test.counter, test.command, "EXEC").receive("OK", "QUEUED", "QUEUED", tooMuch)
			conn.expect("GET "+test.counter, "nil")
		}
	})
}
