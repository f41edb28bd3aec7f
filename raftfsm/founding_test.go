package raftfsm

import (
	"sync"
	"testing"
	"time"

	"coordd/raftfsm/internal/rpc"
	"coordd/raftfsm/internal/storage"
	"coordd/raftfsm/peer"
)

// A founder that got no answer says its word again, also while the node that took it is
// opening its groups. This test is for the race detector.
func TestAFounderRepeatsItself(t *testing.T) {
	cfg := testConfig(t, t.TempDir(), freeAddr(t))
	cfg.Groups = 8
	founder := peer.NewCaller(peer.NewLink(nil, cfg.Log), func() peer.Identity { return peer.Identity{} })
	defer founder.Close()
	var speaking sync.WaitGroup
	cfg.breakLog = func(_ uint32, log storage.Backend) storage.Backend { // which is called for each group
		speaking.Go(func() {
			_, _ = founder.Call(peer.Addressee{Addr: cfg.PeerAddr}, rpc.Form, []byte(`{"cluster":"another"}`), time.Second)
		})
		return log
	}
	n := start(t, cfg)
	speaking.Wait()
	if n.Cluster() == "another" || n.Groups() != 8 {
		t.Errorf("it belongs to cluster %s with %d groups", n.Cluster(), n.Groups())
	}
}
