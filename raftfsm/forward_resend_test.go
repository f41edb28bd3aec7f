package raftfsm

import (
	"sync"
	"testing"
)

func TestLostReplyReachesANodeWithoutAReplica(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 2, nil)
	host, outsider := nodes[0], nodes[1]
	placeOn(t, host, 2, host)
	awaitHosts(t, nodes, 2, host)
	appendVia(t, outsider, 2, "k")

	g := host.Group(2)
	g.mu.Lock()
	stream := g.origins[outsider.ID()]
	delete(g.origins, outsider.ID()) // replies are lost from here on
	g.mu.Unlock()
	before := g.Status().Applied
	var writer sync.WaitGroup
	defer writer.Wait()
	writer.Go(func() {
		if got := appendVia(t, outsider, 2, "k"); got != 2 {
			t.Errorf("the second write was answered as number %d", got)
		}
	})
	eventually(t, "the write is applied", func() bool { return g.Status().Applied > before })
	if stream != nil {
		stream.Close()
	}
}
