package raftfsm

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"coordd/raftfsm/peer"
)

// An ordinary start is quiet, and so is a long wait in which nothing changes.
func TestVigil(t *testing.T) {
	began := time.Now()
	v := newVigil(began)
	for _, c := range []struct {
		at    time.Duration
		line  string
		speak bool
	}{
		{0, "two", false}, {vigilQuiet, "two", true}, {vigilQuiet + 1, "one", false},
		{vigilQuiet + vigilPause, "one", true}, {time.Hour, "one", false}, {time.Hour, "two", true},
	} {
		if speak := v.take(began.Add(c.at), c.line); speak != c.speak {
			t.Errorf("after %v: %q is said: %v", c.at, c.line, speak)
		}
	}
}

func TestWaitsFor(t *testing.T) {
	fresh := map[string]hello{"a:1": {Member: Member{ID: "a"}}, "b:1": {Member: Member{ID: "b"}}}
	obstacles := map[string]error{"c:1": fmt.Errorf("%w: c:1 did not answer", peer.ErrLost), "b:1": errors.New("busy")}
	for expected, want := range map[int]string{
		0: "waiting for a cluster to join (b:1: busy; c:1: no answer)",
		2: "waiting for the others to bootstrap the cluster (b:1: busy; c:1: no answer)",
		3: "waiting for 1 more of 3 nodes to bootstrap the cluster (b:1: busy; c:1: no answer)",
	} {
		n := &Node{id: "a", cfg: Config{BootstrapExpect: expected}}
		if line := n.waitsFor(fresh, obstacles); line != want {
			t.Errorf("of %d nodes: %s", expected, line)
		}
	}
}
