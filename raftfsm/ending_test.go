package raftfsm

import (
	"testing"

	"github.com/hashicorp/raft"

	"coordd/internal/testing/testwait"
)

// TestAGroupThatEndsSlowlyHoldsUpNoOther: this node would lead the others on, and answer nobody.
func TestAGroupThatEndsSlowlyHoldsUpNoOther(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t, t.TempDir(), freeAddr(t))
	cfg.Groups = 2
	n := start(t, cfg)
	waitReady(t, n)
	slow, other := n.Group(MetaGroup), n.Group(2)
	testwait.Until(t, "a leader of the last group", func() bool { return other.replica.ServingTerm() != 0 })
	release, closed := make(chan struct{}), make(chan struct{})
	slow.replica.Go(func() { <-release })
	go func() {
		defer close(closed)
		n.stop()
	}()
	defer func() {
		close(release)
		<-closed
	}()
	testwait.Until(t, "the end of the last group", func() bool { return other.replica.Raft.State() == raft.Shutdown })
}
