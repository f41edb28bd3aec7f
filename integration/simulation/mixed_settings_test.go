package simulation

import (
	"fmt"
	"strings"
	"testing"

	"coordd/integration/internal/sim"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

// Each node leads in turn, and every node sends commands whose results depend on the settings.
func TestReplicasAgreeUnderMixedSettings(t *testing.T) {
	short.Skip(t)
	sim.Run(t, cluster.Options{}, replicasAgreeUnderMixedSettings)
}

func replicasAgreeUnderMixedSettings(t *testing.T, c *sim.Cluster) {
	for name, values := range map[string]string{
		"reads": "lease quorum stale", "raft-log": "wal bolt wal", "snapshot-entries": "20 100 16384", "request-timeout": "30s 40s 1m",
		"request-max-steps": "1000000 100000000 1000000000", "script-max-steps": "1000000000 1000000 100000000",
		"request-max-memory": "16mb 1mb 64mb", "script-max-memory": "1mb 8mb 512mb", "proto-max-bulk-len": "512mb 512mb 1mb",
		"maxmemory": "0 256mb 1gb", "maxmemory-policy": "noeviction allkeys-lru volatile-ttl", "notify-keyspace-events": "KEA Ex Kg",
		"changes-retention": "1 60 300", "changes-max-bytes": "1mb 2mb 32mb", "once-retention": "300 1 60", "once-max-memory": "1mb 2mb 64mb",
		"fence-max-released": "0 1 100", "stream-node-max-entries": "1 3 100", "stream-node-max-bytes": "4096 64 1mb",
		"stream-idmp-duration": "1 10 100", "stream-idmp-maxsize": "100 1 2",
	} {
		for i, value := range strings.Fields(values) {
			c.Nodes[i].Args = append(c.Nodes[i].Args, "--"+name, value)
		}
	}
	c.StartAll(t)
	longLoopReplies := []string{":1", "-ERR Script takes more steps...", ":1"} // by each leader's script-max-steps
	round := 0
	for i, leader := range c.Nodes {
		c.MakeLeader(t, leader)
		for _, n := range c.Nodes {
			round++
			for _, command := range []string{
				"XADD|s|MAXLEN|~|2|*|f|v", "XADD|s#|IDMP|p|#|*|f|v", "SETRANGE|k#|2000000|x", "LOCK|l#|me|60000", "UNLOCK|l#|me", "SET|t#|v|PX|1",
				"EVAL|for i = 1, 1e6 do end return redis.call('INCR', 'n')|0", "EVAL|return redis.call('INCRBY', 'n', string.len(string.rep('x', 2e6)))|0",
			} {
				if _, err := n.Try(strings.Split(strings.ReplaceAll(command, "#", fmt.Sprint(round)), "|")...); err != nil {
					t.Fatalf("%s at %s: %v", command, n.Name, err)
				}
			}
		}
		settle() // a new leader logs its settings shortly after its election, so the commands above may have had either
		expect(t, leader, `EVAL "for i = 1, 1e6 do end return 1" 0`, longLoopReplies[i])
		c.RequireEqual(t, 1)
	}
	expect(t, c.Nodes[1], "EXISTS s s9", ":2")
}
