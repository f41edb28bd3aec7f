package raftfsm

import (
	"strings"
	"sync"
	"testing"
	"time"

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
			_, _ = founder.Call(peer.Addressee{Addr: cfg.PeerAddr}, verbForm, []byte(`{"cluster":"another"}`), time.Second)
		})
		return log
	}
	n := start(t, cfg)
	speaking.Wait()
	if n.Cluster() == "another" || n.Groups() != 8 {
		t.Errorf("it belongs to cluster %s with %d groups", n.Cluster(), n.Groups())
	}
}

// A promise is kept, also towards who comes after a founder whose folder is gone: only an
// operator can know that it is. So the refusal says what to do.
func TestAPromiseIsKept(t *testing.T) {
	dir := t.TempDir()
	ask := func(founder string) (refusal error) {
		f, err := storage.OpenDir(dir)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		(&Node{folder: f}).servePromise(founder, func(_ []byte, err error) { refusal = err })
		return refusal
	}
	for range 2 {
		if err := ask("1111111122"); err != nil {
			t.Errorf("the founder is refused: %v", err)
		}
	}
	if err := ask("3333333344"); err == nil || !strings.Contains(err.Error(), "with node 11111111, ") || !strings.Contains(err.Error(), "new data directory") {
		t.Errorf("another one is told %v", err)
	}
}
