package raftfsm

import (
	"sync/atomic"
	"testing"
)

func TestLostReplyReachesANodeWithoutAReplica(t *testing.T) {
	t.Parallel()
	var proxied atomic.Bool
	var losing atomic.Pointer[toy] // replies are lost until one is that follows the second write
	nodes := startCluster(t, 2, func(c *Config) {
		if !proxied.Swap(true) {
			behindProxy(t, c, func(kind string) bool {
				m := losing.Load()
				if m != nil && kind == "group2-Forward" && len(m.list("k")) == 2 {
					losing.Store(nil)
				}
				return m == nil || kind != "group2-Forward"
			})
		}
	})
	host, outsider := nodes[0], nodes[1]
	placeOn(t, host, 2, host)
	awaitHosts(t, nodes, 2, host)
	appendVia(t, outsider, 2, "k")
	losing.Store(host.Group(2).replica.Machine.(*toy))
	if got := appendVia(t, outsider, 2, "k"); got != 2 || losing.Load() != nil {
		t.Errorf("the second write was answered as number %d; a reply was lost: %v", got, losing.Load() == nil)
	}
}
