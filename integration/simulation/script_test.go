package simulation

import (
	"crypto/sha1"
	"fmt"
	"strings"
	"testing"

	"coordd/integration/internal/sim"
)

// Loaded scripts and functions work in every group and on every node, and replay with the same results.
func TestScriptsOutliveTheirNodes(t *testing.T) {
	simulate(t, 3, "--groups 2", func(t *testing.T, c *sim.Cluster) {
		keys := keysOfGroups(2)
		sha := c.Nodes[0].Do(t, "SCRIPT", "LOAD", "redis.call('SET', KEYS[1] .. ':rand', math.random(1e9)) return redis.call('INCRBY', KEYS[1], 9)").Str
		c.Nodes[1].Do(t, "FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('bump', function(keys) return redis.call('INCR', keys[1]) end)")
		callBoth := func(want ...string) {
			for i, key := range keys {
				connect(t, c.Nodes[i+1]).send("EVALSHA "+sha+" 1 "+key, "FCALL bump 1 "+key).receive(want...)
			}
		}
		callBoth(":9", ":10")
		expect(t, c.Nodes[0], "EVAL return(redis.call('GET',ARGV[1])) 1 "+keys[0]+" "+keys[1], "10") // an undeclared key
		c.KillAll(t)
		c.StartAll(t)
		callBoth(":19", ":20")
		c.RequireEqual(t, 1)
		c.RequireEqual(t, 2)
	})
}

// After an EVAL in some groups, SCRIPT EXISTS reports the script, and EVALSHA finds it for any key.
func TestScriptsAreKnownEverywhereOrNot(t *testing.T) {
	simulate(t, 1, "--groups 3", func(t *testing.T, c *sim.Cluster) {
		const script = "return(redis.call('SET',KEYS[1],'v'))"
		client, keys, sha := connect(t, c.Nodes[0]), keysOfGroups(3), fmt.Sprintf("%x", sha1.Sum([]byte(script)))
		probe := []string{"SCRIPT EXISTS " + sha + " " + strings.Repeat("0", len(sha)), "EVALSHA " + sha + " 1 " + keys[0], "EVALSHA " + sha + " 1 " + keys[2]}
		for _, load := range []string{"EVAL " + script + " 1 " + keys[0], "EVAL " + script + " 2 " + keys[0] + " " + keys[1], "SCRIPT LOAD " + script} {
			client.send(probe...).receive("[:0 :0]", "-NOSCRIPT ...", "-NOSCRIPT ...")
			client.expect(load, "...")
			client.send(probe...).receive("[:1 :0]", "OK", "OK")
			client.expect("SCRIPT FLUSH", "OK")
		}
	})
}

func TestScriptAcrossGroupsCountsSubscribers(t *testing.T) {
	simulate(t, 1, "--groups 2", func(t *testing.T, c *sim.Cluster) {
		s := subscribe(t, c.Nodes[0], "c[1]")
		s.expect("PSUBSCRIBE c* *]", "[psubscribe c* :2]", "[psubscribe *] :3]")
		playLines(strings.ReplaceAll(`
			EVAL "return redis.call('pubsub','numsub','c[1]')" 2 @keys -> [c[1] :1]
			EVAL "return {redis.call('publish','c[1]','m'), redis.call('pubsub','numsub','c2')}" 2 @keys -> [:3 [c2 :0]]
			EVAL "return redis.call('pubsub','numpat')" 2 @keys -> -...concerns all groups...
			PUBSUB NUMPAT -> :2`, "@keys", strings.Join(keysOfGroups(2), " ")), connect(t, s.node))
	})
}

// Commands of newer Redis versions work inside FENCE, scripts and MULTI with several groups.
func TestNestedCommandsWithSeveralGroups(t *testing.T) {
	simulate(t, 1, "--groups 3", func(t *testing.T, c *sim.Cluster) {
		client := connect(t, c.Nodes[0])
		fence := fmt.Sprint("FENCE {fence} ", client.expect("LOCK {fence} owner 3600000", ":...").Int, " ")
		for _, step := range [][2]string{
			{"MSETEX 2 @a 1 @b 2 EX 3600", ":1"}, {"SET @a 5 IFEQ 1", "OK"}, {"INCREX @a", "[:6 :1]"},
			{"DELEX @a IFEQ 6", ":1"}, {"DELIFEQ @b 2", ":1"},
			{"HSETEX @h EX 3600 FIELDS 1 f v", ":1"}, {"HPERSIST @h FIELDS 1 f", "[:1]"}, {"HGETDEL @h FIELDS 1 f", "[v]"},
			{"XADD @s ACKED 1 f v", "1-0"}, {"XGROUP CREATE @s g 0", "OK"},
			{"XNACK @s g FAIL IDS 1 1 FORCE", ":1"}, {"XACKDEL @s g IDS 1 1", "[:1]"},
		} {
			command, want := step[0], step[1]
			client.expect(fence+strings.ReplaceAll(command, "@", "{fence}"), want)
			client.expect("EVAL return(redis.call(unpack(ARGV))) 1 {script} "+strings.ReplaceAll(command, "@", "{script}"), want)
			client.send("MULTI", strings.ReplaceAll(command, "@", "{multi}"), "EXEC").receive("OK", "QUEUED", "["+want+"]")
		}
		client.expect("MSETEX 6 a 1 b 1 c 1 d 1 e 1 f 1", ":1")
	})
}
