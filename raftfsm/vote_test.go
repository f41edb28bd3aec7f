package raftfsm

import (
	"errors"
	"testing"

	"coordd/internal/testing/short"
)

// Raft's keys in the stable store.
var keyTerm, keyVoteTerm, keyVoteFor = []byte("CurrentTerm"), []byte("LastVoteTerm"), []byte("LastVoteCand")

func TestVoteDoesNotFollowAnAddressToAnotherNode(t *testing.T) {
	short.Keep(t)
	p := startScripted(t, crashConfig(t, t.TempDir(), "wal"))
	a, b := scriptedHeader("a"), scriptedHeader("b")
	if !p.requestVote(a, 2, bootstrapLog()) {
		t.Fatal("the first candidate gets no vote")
	}
	b.Addr = a.Addr
	if p.requestVote(b, 2, bootstrapLog()) {
		t.Error("two nodes get a vote in one term")
	}
	if !p.requestVote(b, 3, bootstrapLog()) {
		t.Error("the node that moved gets no vote in the next term")
	}
}

// Earlier releases could crash with a vote's term stored and the previous candidate beside it.
func TestVoteThatWasHalfStoredIsNotGranted(t *testing.T) {
	short.Keep(t)
	cfg := crashConfig(t, t.TempDir(), "wal")
	p := startScripted(t, cfg)
	if !p.requestVote(scriptedHeader("a"), 2, bootstrapLog()) {
		t.Fatal("the first candidate gets no vote")
	}
	p.replicate(2, bootstrapLog().withWrites(2, 1), 2)
	stable := p.node.env.Stable.Group(1, p.node.fatal)
	if err := errors.Join(stable.SetUint64(keyTerm, 3), stable.SetUint64(keyVoteTerm, 3)); err != nil {
		t.Fatal(err)
	}
	p.node.stop()
	if startScripted(t, cfg).requestVote(scriptedHeader("a"), 3, bootstrapLog()) {
		t.Error("a candidate with a shorter log gets the vote")
	}
}
