package bootstrap

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/storage"
	"coordd/raftfsm/peer"
)

// An ordinary start is quiet, and so is a long wait in which nothing changes.
func TestWaitLog(t *testing.T) {
	var out strings.Builder
	log, began := slog.New(slog.NewTextHandler(&out, nil)), time.Now()
	w := newWaitLog(began)
	obstacles := map[string]error{
		"c:1": fmt.Errorf("%w: c:1 did not answer", peer.ErrLost), "b:1": errors.New("busy"),
		"d:1": &net.OpError{Op: "dial", Err: &net.DNSError{IsNotFound: true}},
	}
	for _, c := range []struct {
		at         time.Duration
		line, want string
	}{
		{0, "two", ""}, {quietStart, "two", `INFO msg="two (b:1: busy; c:1: no answer; d:1: the name does not resolve yet)"`},
		{quietStart + 1, "one", ""}, {quietStart + linePause, "one", `INFO msg="one`}, {warnAfter, "one", ""},
		{time.Hour, "one", `WARN msg="still one`}, {2 * time.Hour, "one", ""}, {2 * time.Hour, "two", `WARN msg="still two`},
	} {
		out.Reset()
		if w.report(log, began.Add(c.at), c.line, obstacles); !strings.Contains(out.String(), c.want) || c.want == "" && out.Len() > 0 {
			t.Errorf("after %v: logged %q, want %q", c.at, &out, c.want)
		}
	}
}

func TestWaitingFor(t *testing.T) {
	empty := map[string]hello{"a:1": {Member: cluster.Member{ID: "a"}}, "b:1": {Member: cluster.Member{ID: "b"}}}
	for expected, want := range map[int]string{
		0: "waiting for a cluster to join: --join must name a running member, and a new cluster needs --bootstrap-expect",
		2: "waiting for the others to bootstrap the cluster",
		3: "waiting for 1 more of 3 nodes to bootstrap the cluster: start them with the same --join and --bootstrap-expect",
	} {
		b := &Bootstrap{cfg: Config{Self: cluster.Member{ID: "a"}, Expect: expected}}
		if line := b.waitingFor(empty); line != want {
			t.Errorf("of %d nodes: %s", expected, line)
		}
	}
}

func TestBootstrapHold(t *testing.T) {
	b := &Bootstrap{cfg: Config{Dir: &storage.Dir{}, Repair: true, Self: cluster.Member{PeerAddr: "a:1"}}}
	if hold := b.hold(discoveryRounds, map[string]error{"a:1": io.EOF}); hold != "" {
		t.Errorf("all other nodes are empty: %s", hold)
	}
	if b.hold(0, nil) == "" || b.hold(discoveryRounds, map[string]error{"b:1": io.EOF}) == "" {
		t.Error("the node bootstraps before it has heard from the others")
	}
	if b.NoteCluster("c", ""); b.hold(discoveryRounds, nil) == "" {
		t.Error("the node bootstraps beside a cluster that it has seen")
	}
}

// Only an operator can know that the node which got the promise is gone, so the refusal says what to do.
func TestAPromiseIsKept(t *testing.T) {
	path := t.TempDir()
	ask := func(id string) error {
		dir, err := storage.OpenDir(path)
		if err != nil {
			t.Fatal(err)
		}
		defer dir.Close()
		return (&Bootstrap{cfg: Config{Dir: dir}}).servePromise(id, nil)
	}
	if err := errors.Join(ask("1111111122"), ask("1111111122")); err != nil {
		t.Errorf("the first node is refused: %v", err)
	}
	if err := ask("3333333344"); err == nil || !strings.Contains(err.Error(), "with node 11111111, ") || !strings.Contains(err.Error(), "new data directory") {
		t.Errorf("another one is told %v", err)
	}
}
