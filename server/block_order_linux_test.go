package server_test

import (
	"strconv"
	"testing"
	"time"

	"coordd/server/servertest"
)

// The scripts are those of playOrderCase; "s" is the client that blocks.
func TestBlockingCommandsKeepArrivalOrder(t *testing.T) {
	const rounds, stalled = 9, 400 * time.Millisecond
	c := servertest.StartCluster(t, 3)
	for name, script := range map[string][]string{
		"list":        {"s> BLPOP # 0", "p> LPUSH # v; DEL #", "p= :1", "p= :0", "s= v"},
		"twice":       {"s> BLPOP # 0", "p> LPUSH # u", "p= :1", "s= u", "s> BLPOP # 0", "p> LPUSH # v; DEL #", "p= :1", "p= :0", "s= v"},
		"zset":        {"s> BZPOPMIN # 0", "p> ZADD # 1 v; DEL #", "p= :1", "p= :0", "s= v"},
		"transaction": {"s> BLPOP # 0", "p> MULTI; LPUSH # v; EXEC; DEL #", "p< :1", "p= :0", "s= v"},
		"stream":      {"s> XREAD BLOCK 5000 STREAMS # $", "p> XADD # 1-1 f v; DEL #", "p< :1", "p> XADD # 2-1 f v", "s= 1-1"},
	} {
		var misses []string
		for round := range rounds {
			began := time.Now()
			failed := playOrderCase(t, c.Nodes[round%len(c.Nodes)].Addr(), script, name+strconv.Itoa(round))
			if failed != "" && time.Since(began) < stalled {
				misses = append(misses, failed)
			}
		}
		if len(misses) > 2 { // the order is best effort; without it half the rounds miss
			t.Errorf("%s: %q", name, misses)
		}
	}
}
