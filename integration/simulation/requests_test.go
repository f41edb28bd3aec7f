package simulation

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"coordd/integration/internal/sim"
	"coordd/internal/testhook"
)

// writingPipelines returns, for each runner of package session, a pipeline that it takes in a cluster of three
// groups. Each starts with a write, and none has a key of another.
func writingPipelines(id int) map[string][]string {
	const script = `"return redis.call('SET',KEYS[1],KEYS[2] or 1)"`
	all := map[string][]string{}
	for name, p := range map[string]struct {
		times int
		lines string
	}{
		"one group":      {4, "SET @a 1"},
		"group by group": {1, "SET @a 1; SET @b 1"},
		"with reads":     {4, "SET @a 1; KEYS none; GET @b; MGET @a @c"},
		"batched":        {8, "SET @a 1; SET @b 1"},
		"evaluated":      {8, "EVAL " + script + " 1 @a; EVAL " + script + " 1 @b"},
		"split":          {2, "MSET @a 1 @b 1; SET @c 1"},
		"shared script":  {2, "EVAL " + script + " 2 @a @b"},
		"undeclared":     {2, `EVAL "redis.call('SET',KEYS[1],1) return redis.call('SET',ARGV[1],1)" 1 @a @b`},
		"ONCE":           {1, "ONCE @a 1 0 SET @a 1; ONCE @a 2 0 SET @b 1; ONCE @a 3 0 MSET @b 1 @c 1"},
		"blocking":       {2, "LOCK @a me 60000 WAIT 1000; SET @b 1"},
	} {
		var pairs []string
		for g, tag := range keysOfGroups(3) {
			pairs = append(pairs, "@"+string(rune('a'+g)), fmt.Sprint(tag, strings.ReplaceAll(name, " ", "-"), id))
		}
		all[name] = slices.Repeat(strings.Split(strings.NewReplacer(pairs...).Replace(p.lines), "; "), p.times)
	}
	return all
}

// eachLayout runs a test on one group, on several with and without pipeline-order, and on nodes that lack some.
func eachLayout(t *testing.T, test func(*testing.T, *sim.Cluster)) {
	for name, flags := range map[string]string{"OneGroup": "", "ThreeGroups": "--groups 3", "Unordered": "--groups 3 --pipeline-order no"} {
		t.Run(name, func(t *testing.T) { simulate(t, 3, flags+" --request-timeout 2s", test) })
	}
	t.Run("Replicas", func(t *testing.T) { simulate(t, 5, "--groups 3 --replicas 3 --request-timeout 2s", test) })
}

func TestEveryRunnerRefusesARevokedUser(t *testing.T) {
	eachLayout(t, func(t *testing.T, c *sim.Cluster) {
		paused, admin := c.Nodes[0], c.Nodes[1]
		for _, revocation := range []string{"ACL SETUSER app -@write -@scripting", "ACL SETUSER app resetkeys", "ACL DELUSER app"} {
			expect(t, admin, "ACL SETUSER app on >secret ~* +@all", "OK")
			var sends []func()
			for id := range 2 {
				for _, lines := range writingPipelines(id) {
					conn := connect(t, paused)
					conn.expect("AUTH app secret", "OK")
					sends = append(sends, func() { conn.send(lines...) })
				}
			}
			paused.Pause(t)
			time.Sleep(3 * time.Second)
			expect(t, admin, revocation, "...")
			for _, send := range sends {
				send()
			}
			paused.Resume(t)
			time.Sleep(10 * time.Second)
			expect(t, admin, "KEYS *", "[]")
		}
	})
}

func TestEveryRunnerFailsAPipelineAsAWhole(t *testing.T) {
	eachLayout(t, func(t *testing.T, c *sim.Cluster) {
		// The outage ends before a second timeout would.
		conns, pipelines := map[string]*testConn{}, writingPipelines(0)
		for name := range pipelines {
			conns[name] = connect(t, c.Nodes[0])
		}
		for _, n := range c.Nodes[1:] {
			n.Pause(t)
		}
		time.Sleep(3 * time.Second)
		for name, conn := range conns {
			conn.send(pipelines[name]...)
		}
		time.Sleep(2500 * time.Millisecond)
		for _, n := range c.Nodes[1:] {
			n.Resume(t)
		}
		for name, conn := range conns {
			requireDuration(t, 0, 0, func() { conn.receive(slices.Repeat([]string{"-CLUSTERDOWN..."}, len(pipelines[name]))...) })
		}
		time.Sleep(10 * time.Second)
		expect(t, c.Nodes[0], "KEYS *", "[]")
		for name, conn := range conns {
			if reply := conn.expect(pipelines[name][0], "..."); reply.IsError() {
				t.Errorf("%s: got %q after the outage", name, reply.Str)
			}
		}
	})
}

func TestScriptsOnABusyKeyRecoverFromAStall(t *testing.T) {
	simulate(t, 3, "--groups 3", func(t *testing.T, c *sim.Cluster) {
		keys := keysOfGroups(3)
		for _, m := range c.Machines() {
			m.SetSyncTime(10 * time.Millisecond)
		}
		for i := range 100 {
			conn := c.Nodes[i%2].Dial(t)
			defer callEvery(t, time.Millisecond, func(int) error {
				_, err := conn.Do("EVAL", "redis.call('INCR', KEYS[1]) redis.call('INCR', KEYS[2])", "2", keys[0], fmt.Sprint(keys[1], i))
				return err
			})()
		}
		perSecond := func() int64 {
			before := expect(t, c.Nodes[0], "INCRBY "+keys[0]+" 0", ":...").Int
			time.Sleep(time.Second)
			return expect(t, c.Nodes[0], "INCRBY "+keys[0]+" 0", ":...").Int - before
		}
		before := perSecond()
		for _, m := range c.Machines() {
			m.SetSyncTime(400 * time.Millisecond)
		}
		time.Sleep(3 * time.Second)
		for _, m := range c.Machines() {
			m.SetSyncTime(10 * time.Millisecond)
		}
		time.Sleep(time.Second)
		if after := perSecond(); after < before/2 {
			t.Errorf("%d scripts in a simulated second after the stall, and %d before", after, before)
		}
	})
}

func TestRepeatedPopAcrossGroupsGetsTheJob(t *testing.T) {
	eachGrouping(t, func(t *testing.T, c *sim.Cluster) {
		keys := keysOfGroups(3)
		for i, node := range []int{0, 1, 1, 1, 2, 2} { // either attempt may be first
			high, low := fmt.Sprint(keys[0], i), fmt.Sprint(keys[1], i)
			pop := fmt.Sprintf("ONCE worker%d 1 0 BRPOP %s %s 0", i, high, low)
			first := block(t, c.Nodes[0], pop)
			other := block(t, c.Nodes[node], fmt.Sprintf("ONCE other%d 1 0 BRPOP %s %s 0", i, high, low))
			repeat := block(t, c.Nodes[node], pop)
			if node == 0 {
				first.receive("-TRYAGAIN...")
			}
			expect(t, c.Nodes[2], "LPUSH "+low+" job", ":1")
			settle()
			other.Timeout = settleTime
			if _, err := other.Receive(); err == nil {
				expect(t, c.Nodes[2], "LPUSH "+low+" job", ":1")
			}
			repeat.receive("[... job]")
			expect(t, c.Nodes[2], "LLEN "+low, ":0")
		}
	})
}

func TestRecoveryOutlastsLeaderChanges(t *testing.T) {
	simulate(t, 3, "--groups 3", func(t *testing.T, c *sim.Cluster) {
		keys := keysOfGroups(3)
		_, victim, survivor := roles(t, c)
		conn := connect(t, victim)
		time.AfterFunc(settleTime, func() { _ = conn.Send("MSET", keys[0], "1", keys[1], "1") })
		_, fired := c.Aim([]string{"coordd.txn-hold"}, testhook.Committed, time.Second, func(hit sim.Hit) bool {
			return hit.Proposer.SetPaused(true) == nil
		})
		if !fired {
			t.Fatal("the transaction holds nothing")
		}
		victim.Kill(t)
		defer callEvery(t, 700*time.Millisecond, func(int) error {
			_, err := survivor.Try("SENTINEL", "FAILOVER", "mymaster")
			return err
		})()
		requireDuration(t, 2*time.Second, 3*time.Second, func() { expect(t, survivor, "INCR "+keys[0], ":1") })
	})
}
