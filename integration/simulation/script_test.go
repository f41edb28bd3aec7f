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

// After an EVAL in one group, SCRIPT EXISTS reports the script, and EVALSHA finds it for any key.
func TestScriptsAreKnownEverywhereOrNot(t *testing.T) {
	simulate(t, 1, "--groups 2", func(t *testing.T, c *sim.Cluster) {
		const script = "return(redis.call('SET',KEYS[1],'v'))"
		client, keys, sha := connect(t, c.Nodes[0]), keysOfGroups(2), fmt.Sprintf("%x", sha1.Sum([]byte(script)))
		probe := []string{"SCRIPT EXISTS " + sha + " " + strings.Repeat("0", len(sha)), "EVALSHA " + sha + " 1 " + keys[0], "EVALSHA " + sha + " 1 " + keys[1]}
		for _, load := range []string{"EVAL " + script + " 1 " + keys[0], "SCRIPT LOAD " + script} {
			client.send(probe...).receive("[:0 :0]", "-NOSCRIPT ...", "-NOSCRIPT ...")
			client.expect(load, "...")
			client.send(probe...).receive("[:1 :0]", "OK", "OK")
			client.expect("SCRIPT FLUSH", "OK")
		}
	})
}
