package raftfsm

import (
	"testing"

	"github.com/hashicorp/raft"
)

// A term is begun once: of two proposers one would be forgotten, and never end.
func TestATermIsBegunOnce(t *testing.T) {
	g := &Group{}
	g.ready.Store(7)
	if g.begin(7); g.starting {
		t.Error("it is begun again")
	}
}

// TestAGroupThatEndsSlowlyHoldsUpNoOther: this node would lead the others on, and answer nobody.
func TestAGroupThatEndsSlowlyHoldsUpNoOther(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t, t.TempDir(), freeAddr(t))
	cfg.Groups = 2
	n := start(t, cfg)
	waitReady(t, n)
	slow, other := n.Group(MetaGroup), n.Group(2)
	eventually(t, "a leader of the last group", func() bool { return other.ready.Load() != 0 })
	release, closed := make(chan struct{}), make(chan struct{})
	slow.goFunc(func() { <-release })
	go func() {
		defer close(closed)
		n.stop()
	}()
	defer func() {
		close(release)
		<-closed
	}()
	eventually(t, "the end of the last group", func() bool { return other.raft.State() == raft.Shutdown })
}
