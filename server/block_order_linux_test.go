package server_test

import (
	"testing"

	"coordd/internal/testing/short"
	"coordd/server/servertest"
)

// The scripts are those of playOrderCase; "s" is the client that blocks.
func TestBlockingCommandsKeepArrivalOrder(t *testing.T) {
	short.Skip(t)
	checkOrderCases(t, servertest.StartCluster(t, 3), map[string][]string{
		"list":        {"s> BLPOP # 0", "p> LPUSH # v; DEL #", "p= :1", "p= :0", "s= v"},
		"twice":       {"s> BLPOP # 0", "p> LPUSH # u", "p= :1", "s= u", "s> BLPOP # 0", "p> LPUSH # v; DEL #", "p= :1", "p= :0", "s= v"},
		"zset":        {"s> BZPOPMIN # 0", "p> ZADD # 1 v; DEL #", "p= :1", "p= :0", "s= v"},
		"transaction": {"s> BLPOP # 0", "p> MULTI; LPUSH # v; EXEC; DEL #", "p< :1", "p= :0", "s= v"},
		"stream":      {"s> XREAD BLOCK 5000 STREAMS # $", "p> XADD # 1-1 f v; DEL #", "p< :1", "p> XADD # 2-1 f v", "s= 1-1"},
		"stream ID":   {"s> XREAD BLOCK 5000 STREAMS # 0", "p> XADD # 1-1 f v; DEL #", "p< :1", "p> XADD # 2-1 f v", "s= 1-1"},
	})
}
