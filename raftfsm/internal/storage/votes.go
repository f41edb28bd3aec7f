package storage

import (
	"bytes"
	"sync/atomic"

	"coordd/internal/longlock"
)

// Votes is the raft.StableStore of a running group. Raft stores a vote in three writes: the
// term, the vote's term and the candidate. Here they are one atomic commit, so that an election
// waits for each disk once and a crash cannot leave half a vote.
//
// A new term therefore stays in memory until the node votes or calls SyncTerm. Forgetting it
// before then is like never having received the message that carried it: the node has neither
// promised nor stored anything in that term.
type Votes struct {
	Stable

	term   atomic.Uint64 // the highest that raft has set; heartbeats and elections race to set it
	stored atomic.Uint64 // the term on disk

	writing  longlock.Mutex // orders the writes, so that the stored term never decreases
	voteTerm uint64         // of the vote being stored; only raft's main goroutine votes
}

// ForRaft returns the store as a running raft must use it.
func (s Stable) ForRaft() (*Votes, error) {
	term, err := s.GetUint64(keyTerm)
	v := &Votes{Stable: s}
	v.stored.Store(term)
	return v, err
}

// SetUint64 implements raft.StableStore for the term and the vote's term. It writes nothing.
func (v *Votes) SetUint64(k []byte, term uint64) error {
	if bytes.Equal(k, keyVoteTerm) {
		v.voteTerm = term // written by Set, which raft calls next
		return nil
	}
	for old := v.term.Load(); term > old && !v.term.CompareAndSwap(old, term); {
		old = v.term.Load()
	}
	return nil
}

// Set implements raft.StableStore for the candidate. It returns once the whole vote is durable.
func (v *Votes) Set(_, candidate []byte) error {
	v.writing.Lock()
	defer v.writing.Unlock()
	term := v.term.Load()
	err := v.writeVote(term, v.voteTerm, candidate)
	if err == nil {
		v.stored.Store(term)
	}
	return err
}

// SyncTerm makes the current term durable. It must precede every change to the log or snapshots.
func (v *Votes) SyncTerm() error {
	if v.stored.Load() >= v.term.Load() {
		return nil
	}
	v.writing.Lock()
	defer v.writing.Unlock()
	term := v.term.Load()
	err := v.SetTerm(term)
	if err == nil {
		v.stored.Store(term)
	}
	return err
}

// noCandidate is equal to no peer address.
const noCandidate = "(already voted)"

// Get implements raft.StableStore, but hides who received the last vote. Raft would grant
// it again to any request from the same address, without comparing logs. That address may
// belong to another node by now, or come from a vote that an earlier release half stored.
// Refusing costs nothing, because a candidate asks only once in a term.
func (v *Votes) Get(k []byte) ([]byte, error) {
	if bytes.Equal(k, keyVoteFor) {
		return []byte(noCandidate), nil
	}
	return v.Stable.Get(k)
}
