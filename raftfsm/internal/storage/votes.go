package storage

import (
	"bytes"
	"sync"

	"github.com/hashicorp/raft"
)

// voteStore keeps the stored term from decreasing. Raft handles heartbeats concurrently with
// elections, so two terms can be written in either order. It also makes votes atomic (Set) and
// keeps raft from granting one twice (Get).
type voteStore struct {
	Stable

	mu      sync.Mutex // guards highest, and is held while a term is written
	highest uint64     // term that was written since the start

	voteTerm uint64 // of the vote being stored; only raft's main goroutine votes
}

// ForRaft returns the store as a running raft must use it.
func (s Stable) ForRaft() raft.StableStore { return &voteStore{Stable: s} }

// SetUint64 implements raft.StableStore.
func (s *voteStore) SetUint64(k []byte, v uint64) error {
	if bytes.Equal(k, keyVoteTerm) {
		s.voteTerm = v // written by Set, which raft calls next
		return nil
	}
	if !bytes.Equal(k, keyTerm) {
		return s.Stable.SetUint64(k, v)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if v <= s.highest {
		return nil
	}
	err := s.Stable.SetUint64(k, v)
	if err == nil {
		s.highest = v
	}
	return err
}

// Set implements raft.StableStore. Raft stores a vote's term and then its candidate, so a
// crash in between would give the previous candidate a vote in the new term. Here the
// term is written last and commits the vote. Until then the new candidate is paired
// with a term below the stored current term, in which raft rejects every request.
func (s *voteStore) Set(k, v []byte) error {
	if err := s.Stable.Set(k, v); err != nil || !bytes.Equal(k, keyVoteFor) {
		return err
	}
	return s.Stable.SetUint64(keyVoteTerm, s.voteTerm)
}

// noCandidate is equal to no peer address.
const noCandidate = "(already voted)"

// Get implements raft.StableStore, but hides who received the last vote. Raft would grant
// it again to any request from the same address, without comparing logs. That address may
// belong to another node by now, or come from a vote that an earlier release half stored.
// Refusing costs nothing, because a candidate asks only once in a term.
func (s *voteStore) Get(k []byte) ([]byte, error) {
	if bytes.Equal(k, keyVoteFor) {
		return []byte(noCandidate), nil
	}
	return s.Stable.Get(k)
}
