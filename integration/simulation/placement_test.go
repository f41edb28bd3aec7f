package simulation

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/integration/internal/sim"
	"coordd/internal/health"
	"coordd/internal/testhook"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
	"coordd/resp"
)

// twoGroupKeys replaces @a and @b with hash tags of the first and the second of two groups.
var twoGroupKeys = strings.NewReplacer("@a", keysOfGroups(2)[0], "@b", keysOfGroups(2)[1])

// simulateSpread runs a test on three nodes: the only hosts of two groups, and a node that hosts neither.
func simulateSpread(t *testing.T, flags string, test func(t *testing.T, first, second, outsider *cluster.Node)) {
	t.Helper()
	simulate(t, 3, "--groups 2 --replicas 1 "+flags, func(t *testing.T, c *sim.Cluster) {
		hosts := map[string]*cluster.Node{}
		for i, n := range c.Nodes[0].WaitLayout(t, cluster.Layout{Nodes: 3, Replicas: 1}).Nodes {
			hosts[fmt.Sprint(n.Hosts)] = c.Nodes[i]
		}
		test(t, hosts["[1]"], hosts["[2]"], hosts["[]"])
	})
}

// drainAllBut moves all groups, which have one replica each, to some nodes.
func drainAllBut(t *testing.T, c *sim.Cluster, hosts ...*cluster.Node) {
	t.Helper()
	for _, n := range hosts {
		n.Do(t, "CLUSTER", "UNDRAIN", n.Addr)
	}
	for _, n := range c.Nodes {
		if !slices.Contains(hosts, n) {
			n.Do(t, "CLUSTER", "DRAIN", n.Addr)
		}
	}
	for _, n := range hosts[0].WaitLayout(t, cluster.Layout{Nodes: len(c.Nodes), Replicas: 1}).Nodes {
		if n.Drained && len(n.Hosts) > 0 {
			t.Fatalf("%s is drained and hosts the groups %v", n.Addr, n.Hosts)
		}
	}
}

func TestDrainingAllHostsMovesTheGroup(t *testing.T) {
	simulate(t, 2, "--groups 2 --replicas 1", func(t *testing.T, c *sim.Cluster) {
		drainAllBut(t, c, c.Nodes[0])
		expect(t, c.Nodes[0], "CLUSTER DRAIN "+c.Nodes[0].Addr, "-...")
	})
}

func TestReplicasFollowJoinsAndDeadNodes(t *testing.T) {
	simulate(t, 3, "--groups 4 --replicas 3 --dead-node-timeout 1s --zone a", func(t *testing.T, c *sim.Cluster) {
		n, joined := c.Nodes[0], c.Add(t)
		for _, key := range keysOfGroups(4) {
			n.Do(t, "SET", key, "v")
		}
		joined.Args = append(joined.Args, "--replicas", "1", "--zone", "b")
		c.StartAll(t)
		time.Sleep(discoveryTime) // leadership moves after the replicas, and WaitLayout does not wait for it
		report := joined.WaitLayout(t, cluster.Layout{Nodes: 4, Replicas: 3})
		leaders := map[string]bool{}
		for _, g := range report.Groups[1:] {
			leaders[g.Leader] = true
		}
		if last := report.Nodes[3]; last.Zone != "b" || len(last.Hosts) != 4 || len(leaders) != 4 {
			t.Errorf("want every group in the new zone, and one leader per node: %+v", report)
		}
		expect(t, joined, "CONFIG GET replicas", "[replicas 3]")
		joined.Kill(t)
		time.Sleep(failoverTime + discoveryTime)
		report, err := n.Report()
		for _, node := range report.Nodes {
			if node.Up && len(node.Hosts) != 4 || !node.Up && len(node.Hosts) != 0 {
				t.Errorf("the dead node is not replaced: %+v", node)
			}
		}
		if err != nil || report.Rebalancing || report.State == health.Unavailable {
			t.Errorf("%+v (error: %v)", report, err)
		}
		expect(t, n, "DBSIZE", ":4")
	})
}

func TestRoutingWithoutAReplica(t *testing.T) {
	simulateSpread(t, "", func(t *testing.T, _, _, outsider *cluster.Node) {
		client := connect(t, outsider)
		playLines(twoGroupKeys.Replace(`
			HELLO 3 -> [server ...
			SELECT 3 -> OK
			HSET @a f v -> :1
			INCR @b -> :1
			CLIENT NO-TOUCH ON -> OK
			MGET @b @a -> [1 nil]
			DBSIZE -> :2
			SCAN 0 TYPE string -> [0 [@b]]
			SCAN x -> -ERR invalid cursor
			PUBSUB NUMSUB @b @a -> [@b :0 @a :0]
			EVAL_RO return(redis.call('GET',KEYS[1])) 1 @b -> 1
			WATCH @b -> OK
			MULTI -> OK
			INCR @b -> QUEUED
			EXEC -> [:2]`), client)
		if reply := client.expect(twoGroupKeys.Replace("HGETALL @a"), "[f v]"); reply.Kind != resp.MapKind {
			t.Errorf("HGETALL returned a reply of kind %q", reply.Kind)
		}
		playLines(twoGroupKeys.Replace(`
			DBSIZE -> :0
			EVAL_RO return(redis.call('STRLEN',KEYS[1])) 1 @b -> -ERR ACL failure...
			LOCKSCAN 0 -> [0 []]`), newUser(t, outsider, "reader", "~* +@all -strlen"))
		client.expect("ACL LOG", "...object strlen...")
	})
}

// countInOrder sends one pipeline whose replies show any lost, repeated or reordered write.
func countInOrder(ctx context.Context, db redis.Cmdable, name string, round int) error {
	replies, err := db.Pipelined(ctx, func(p redis.Pipeliner) error {
		for i := range 16 {
			p.Incr(ctx, fmt.Sprint(name, i/2))
		}
		return nil
	})
	for i, reply := range replies {
		if want := int64(2*round + i%2 + 1); err == nil && reply.(*redis.IntCmd).Val() != want {
			return fmt.Errorf("%v, want %d", reply, want)
		}
	}
	return err
}

// A SCAN and a transaction stay open through three reshards, beside pipelines, KEYS and new functions.
func TestRoutingAcrossReshards(t *testing.T) {
	short.Skip(t)
	simulate(t, 3, "--replicas 1", func(t *testing.T, c *sim.Cluster) {
		const keys = 200
		conns := []*testConn{connect(t, c.Nodes[0]), connect(t, c.Nodes[1]), connect(t, c.Nodes[2]), connect(t, c.Nodes[1])}
		for _, conn := range conns {
			conn.expect("SELECT 1", "OK")
		}
		for i := range keys {
			conns[2].expect(fmt.Sprint("SET ", i, " v"), "OK")
		}
		outsider, watched := nodeWithoutReplica(t, c), keysOfGroups(3)[1]
		tx, loader := connect(t, outsider), connect(t, outsider)
		tx.send("SET "+watched+" 1", "WATCH "+watched, "MULTI", "INCR "+watched).receive("OK", "OK", "OK", "QUEUED")
		for name, db := range map[string]redis.UniversalClient{
			"plain":   redis.NewClient(&redis.Options{Addr: outsider.Addr, Dialer: c.DialContext, MaintNotificationsConfig: noHandshake(), MaxRetries: -1, ReadTimeout: -1}),
			"cluster": redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{outsider.Addr}, Dialer: c.DialContext, MaintNotificationsConfig: noHandshake(), MaxRedirects: -1, ReadTimeout: -1}),
		} {
			defer db.Close()
			defer callEvery(t, 0, func(round int) error { return countInOrder(t.Context(), db, name, round) })()
		}
		defer callEvery(t, 0, func(int) error {
			if all := conns[3].send("DBSIZE", "KEYS *").receive(fmt.Sprint(":", keys), "[...]"); len(all.Elems) != keys {
				return fmt.Errorf("KEYS returned %d keys, want %d", len(all.Elems), keys)
			}
			return nil
		})()
		defer callEvery(t, 0, func(round int) error {
			script := fmt.Sprintf("return(%d)", round)
			lines := []string{fmt.Sprintf("FUNCTION LOAD \"#!lua name=lib\nredis.register_function('f%d', function() return 1 end)\"", round), "SCRIPT LOAD " + script}
			want := []string{"lib", redis.NewScript(script).Hash()}
			for key := range 8 {
				lines = append(lines, fmt.Sprint("FCALL f", round, " 1 ", key), fmt.Sprint("EVALSHA ", want[1], " 1 ", key))
				want = append(want, ":1", fmt.Sprint(":", round))
			}
			loader.send(append(lines, "FUNCTION DELETE lib")...).receive(append(want, "OK")...)
			return nil
		})()
		seen, sizes := map[string]bool{}, []int{3, 1, 2}
		for page, cursor := 0, "0"; page == 0 || cursor != "0"; page++ {
			reply := conns[page%3].expect("SCAN "+cursor+" COUNT 20", "[...]")
			cursor = reply.Elems[0].Str
			for _, key := range reply.Elems[1].Elems {
				seen[key.Str] = true
			}
			if page < len(sizes) {
				reshardTo(t, c, sizes[page])
			}
		}
		if len(seen) != keys {
			t.Errorf("SCAN returned %d keys, want %d", len(seen), keys)
		}
		tx.expect("EXEC", "[:2]")
	})
}

// Subscribers of every node get each message and keyspace event once and in order, and are counted throughout.
func TestSubscribersFollowSlotsAndReplicas(t *testing.T) {
	short.Skip(t)
	simulate(t, 3, "--replicas 1 --notify-keyspace-events K$", func(t *testing.T, c *sim.Cluster) {
		var publishers []func()
		for _, name := range keysOfGroups(3) {
			named := strings.NewReplacer("@name", name).Replace
			var subscribers, clients []*testConn
			for _, n := range c.Nodes {
				s := connect(t, n).send("HELLO 3", named("PSUBSCRIBE @name*"), named("SSUBSCRIBE @name"), named("SUBSCRIBE @name __keyspace@0__:@name"))
				s.receive("[server ...", ">[psubscribe ...", ">[ssubscribe ...", ">[subscribe ...", ">[subscribe ...")
				subscribers, clients = append(subscribers, s), append(clients, connect(t, n))
			}
			publishers = append(publishers, callEvery(t, 0, func(i int) error {
				client, message := clients[i/3%3], fmt.Sprint(name, " ", i)
				switch i % 3 {
				case 0:
					client.send("PUBLISH "+message, "SPUBLISH "+message, "INCR "+name).receive(":6", ":3", ":...")
				case 1:
					client.send("MULTI", "PUBLISH "+message, "SPUBLISH "+message, "INCR "+name, "EXEC").receive("OK", "QUEUED", "QUEUED", "QUEUED", "[:6 :3 :...]")
				case 2:
					client.send("EVAL return(redis.call('publish',KEYS[1],ARGV[1])) 1 "+message, "SPUBLISH "+message, "INCR "+name).receive(":6", ":3", ":...")
				}
				channels := client.send("PUBSUB NUMSUB "+name, "PUBSUB CHANNELS *"+name).receive(named("[@name :3]"), "[...]")
				if len(channels.Elems) != 2 {
					return fmt.Errorf("PUBSUB CHANNELS returned %s, want two channels", formatReply(channels))
				}
				for _, s := range subscribers {
					s.receive(">[message "+message+"]", named(">[pmessage @name* ")+message+"]", ">[smessage "+message+"]", named(">[message __keyspace@0__:@name incrby]"))
					s.expect("PING", "PONG")
				}
				return nil
			}))
		}
		reshardTo(t, c, 3)
		drainAllBut(t, c, c.Nodes[2])
		drainAllBut(t, c, c.Nodes...)
		reshardTo(t, c, 1)
		for _, stop := range publishers {
			stop()
		}
	})
}

func TestCachesFollowSlotsAndReplicas(t *testing.T) {
	simulate(t, 3, "--replicas 1", func(t *testing.T, c *sim.Cluster) {
		n, key, own := nodeWithoutReplica(t, c), keysOfGroups(2)[1]+"cached", keysOfGroups(2)[1]+"own"
		target, other := connect(t, n), c.Others(n)[0]
		target.expect("HELLO 3", "[server ...")
		plain, optIn, redirects := connectTracking(t, n, ""), connectTracking(t, n, "OPTIN"), connectTracking(t, n, fmt.Sprint("REDIRECT ", target.id()))
		broadcast, noLoop := connectTracking(t, n, "BCAST PREFIX "+key), connectTracking(t, n, "BCAST NOLOOP PREFIX "+own)
		other.Do(t, "SET", key, "0")
		broadcast.receive(">[invalidate [" + key + "]]")
		for i, change := range []func(){
			func() { reshardTo(t, c, 2) },
			func() { drainAllBut(t, c, n) },
			func() { drainAllBut(t, c, other) },
			func() { drainAllBut(t, c, c.Nodes...) },
			func() { reshardTo(t, c, 1) },
		} {
			optIn.expect("CLIENT CACHING YES", "OK")
			for _, reader := range []*testConn{plain, optIn, redirects} {
				reader.expect("GET "+key, fmt.Sprint(i))
			}
			change()
			other.Do(t, "INCR", key)
			for _, told := range []*testConn{plain, optIn, target, broadcast} {
				told.receive(">[invalidate [" + key + "]]")
			}
			noLoop.expect("INCR "+own, ":...")
			noLoop.requireSilence(settleTime)
		}
	})
}

func TestPushesWithoutAReplicaBesideADeadGroup(t *testing.T) {
	simulateSpread(t, "--notify-keyspace-events Exm", func(t *testing.T, first, _, outsider *cluster.Node) {
		key, client := keysOfGroups(2)[1], connect(t, outsider)
		events := subscribe(t, outsider, "__keyevent@0__:keymiss", "__keyevent@0__:expired")
		first.Kill(t)
		client.send("GET "+key, "SET "+key+" 1 PX 1").receive("nil", "OK")
		events.receive("[message ...keymiss "+key+"]", "[message ...expired "+key+"]")

		subscriber := connect(t, outsider).send("HELLO 3", "SUBSCRIBE +switch-master", "MULTI", "SUBSCRIBE "+key, "PUBLISH "+key+" first", "EXEC")
		subscriber.receive("[server ...", ">[subscribe ...", "OK", "QUEUED", "QUEUED", "[...]", ">[message "+key+" first]")
		cache, monitor := connectTracking(t, outsider, "BCAST"), connect(t, outsider)
		monitor.expect("MONITOR", "OK")
		client.expect(`EVAL "redis.call('incr', KEYS[1]) return redis.call('publish', KEYS[1], 'second')" 1 `+key, ":1")
		subscriber.receive(">[message " + key + " second]")
		cache.receive(">[invalidate ...")
		monitor.receive(`..."EVAL"...`, `...lua] "incr" "`+key+`"`)
	})
}

func TestDiscoverySurvivesTheLossOfTheFirstGroup(t *testing.T) {
	simulateSpread(t, "", func(t *testing.T, first, second, outsider *cluster.Node) {
		const master = "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster"
		first.Kill(t)
		time.Sleep(failoverTime + discoveryTime)
		for _, n := range []*cluster.Node{second, outsider} {
			expect(t, n, master, "["+sentinelAddr(second)+"]")
			expect(t, n, "CLUSTER INFO", "...cluster_state:ok\r\ncluster_slots_assigned:16384\r\ncluster_slots_ok:8192\r...")
		}
		expect(t, second, "ROLE", "[master ...")
		first.Start(t)
		time.Sleep(discoveryTime)
		expect(t, outsider, master, "["+sentinelAddr(first)+"]")
		expect(t, second, "ROLE", "[slave ...")
	})
}

func TestUsersWorkWithoutTheFirstGroup(t *testing.T) {
	simulateSpread(t, "", func(t *testing.T, first, second, outsider *cluster.Node) {
		first.Kill(t)
		outsider.Kill(t)
		outsider.Start(t)
		time.Sleep(failoverTime)
		key, nodes := keysOfGroups(2)[1], []*cluster.Node{second, outsider}
		expect(t, second, "CONFIG SET maxmemory-samples 9", "OK")
		for i, n := range nodes {
			app, admin := newUser(t, n, "app", "~* +@all -del"), connect(t, nodes[1-i])
			app.send("SET "+key+" v", "EVAL return(redis.call('DEL',KEYS[1])) 1 "+key).receive("OK", "-...no permissions...")
			settle()
			app.expect("ACL LOG", "...context lua...")
			for range 5 { // a revocation precedes the next read on any node
				admin.expect("ACL SETUSER app -get", "OK")
				app.expect("GET "+key, "-NOPERM ...")
				admin.expect("ACL SETUSER app +get", "OK")
				settle()
				app.expect("GET "+key, "v")
			}
		}
	})
}

func TestScriptsReachAGroupThatWasDown(t *testing.T) {
	simulateSpread(t, "", func(t *testing.T, first, second, outsider *cluster.Node) {
		keys, client := keysOfGroups(2), connect(t, outsider)
		load := func(i int) string { return outsider.Do(t, "SCRIPT", "LOAD", fmt.Sprint("return ", i)).Str }
		app, fence := newUser(t, first, "app", "~* +@all -del"), fmt.Sprint("FENCE ", keys[1], "lock ", client.expect("LOCK "+keys[1]+"lock me 600000", ":...").Int)
		// The node has seen the first script in the group, and must not rely on that.
		client.send("EVALSHA "+load(0)+" 1 "+keys[1], "SCRIPT FLUSH").receive(":0", "OK")
		second.Kill(t)
		var calls []string
		for i := range 6 {
			calls = append(calls, load(i)+" 1 "+keys[1])
		}
		sha := strings.Fields(calls[0])[0]
		client.send("EVALSHA "+sha+" 1 "+keys[0], "SCRIPT EXISTS "+sha+" 0").receive(":0", "[:1 :0]")
		client.expect("EVALSHA "+strings.Repeat("0", len(sha))+" 1 "+keys[0], "-NOSCRIPT ...")
		second.Restart(t)
		client.expect("EVALSHA "+calls[0], ":0")
		client.expect("EVALSHA_RO "+calls[1], ":1")
		expect(t, second, "EVALSHA_RO "+calls[2], ":2")
		app.expect("EVALSHA "+calls[3], ":3")
		client.expect(fence+" EVALSHA "+calls[4], ":4")
		app.send("MULTI", "EVALSHA "+calls[5], "EXEC").receive("OK", "QUEUED", "[:5]")
		client.send("SCRIPT FLUSH", "EVALSHA "+calls[0]).receive("OK", "-NOSCRIPT ...")
	})
}

func TestLargeRepliesOfAPipelineThroughAnyNode(t *testing.T) {
	simulate(t, 2, "--replicas 1", func(t *testing.T, c *sim.Cluster) {
		value := strings.Repeat("v", 600_000)
		for _, n := range c.Nodes {
			var values, gets []string // each value has its own length, which shows the order of the replies
			for i := range 8 {
				values, gets = append(values, value[i:]), append(gets, fmt.Sprint("GET k", i))
				n.Do(t, "SET", fmt.Sprint("k", i), values[i])
			}
			var lines, want []string
			for i := range 3 {
				values[i] = value[100+i:]
				lines = slices.Concat(lines, []string{fmt.Sprint("SET k", i, " ", values[i])}, gets)
				want = slices.Concat(want, []string{"OK"}, values)
			}
			connect(t, n).send(lines...).receive(want...)
		}
	})
}

// A voter is removed while its idle group moves to the voters of group 0. Some nodes have the group's old
// configuration and others none, and after a restart none has seen that voter fail.
func TestLostIdleGroupHoldsNothingUp(t *testing.T) {
	simulate(t, 4, "--groups 2 --replicas 2", func(t *testing.T, c *sim.Cluster) {
		voter := c.Nodes[slices.IndexFunc(c.Nodes, func(n *cluster.Node) bool { r, _ := n.Raft(2); return r.Role == "leader" })]
		id, rest := voter.Do(t, "CLUSTER", "MYID").Str, c.Others(voter)
		expect(t, rest[0], "CLUSTER RESHARD START 1", "...")
		if _, hit := c.Aim([]string{"placement"}, testhook.Committed, time.Minute, func(sim.Hit) bool { return voter.Machine.SetPaused(true) == nil }); !hit {
			t.Fatal("the idle group was not assigned")
		}
		voter.Kill(t)
		time.Sleep(failoverTime + discoveryTime)
		expect(t, rest[0], "CLUSTER REMOVE "+id, "...")
		for _, step := range []func(*cluster.Node, cluster.T){(*cluster.Node).Kill, (*cluster.Node).Start} {
			time.Sleep(discoveryTime)
			for _, n := range rest {
				step(n, t)
			}
		}
		time.Sleep(failoverTime + discoveryTime)
		for _, n := range rest {
			requireDuration(t, 0, settleTime, func() { expect(t, n, "CHANGES PREFIX p FROM $", "[... []]") })
			if r, err := n.Report(); err != nil || r.Rebalancing || len(r.Nodes) != len(rest) {
				t.Errorf("%s: %+v, %v", n.Name, r, err)
			}
		}
	})
}
