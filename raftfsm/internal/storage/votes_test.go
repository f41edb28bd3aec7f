package storage

import (
	"errors"
	"strings"
	"testing"
)

// countedVotes returns a group's store and the number of its commits so far.
func countedVotes(t *testing.T) (*Votes, *int) {
	store, err := OpenStable(t.TempDir(), false)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = store.Close() })
	stable, commits := store.Group(1, func(err error) { t.Error(err) }), new(int)
	stable.BeforeWrite = func() { *commits++ }
	v, err := stable.ForRaft()
	if err != nil {
		t.Fatal(err)
	}
	return v, commits
}

// A term that is stored late does not replace a newer one.
func TestATermOnDiskDoesNotGoBack(t *testing.T) {
	v, commits := countedVotes(t)
	for _, term := range []uint64{3, 6, 4, 5} {
		if err := errors.Join(v.SetUint64(keyTerm, term), v.SyncTerm()); err != nil {
			t.Fatal(err)
		}
	}
	if term, err := v.Verify(6); err != nil || term != 6 || *commits != 2 {
		t.Errorf("the term is %d after %d commits, %v", term, *commits, err)
	}
}

func TestAVoteInANewTermIsOneCommit(t *testing.T) {
	v, commits := countedVotes(t)
	if err := errors.Join(v.SetUint64(keyTerm, 7), v.SetUint64(keyVoteTerm, 7), v.Set(keyVoteFor, []byte("a:1")), v.SyncTerm()); err != nil {
		t.Fatal(err)
	}
	term, _ := v.Stable.GetUint64(keyTerm)
	voted, _ := v.Stable.GetUint64(keyVoteTerm)
	candidate, _ := v.Stable.Get(keyVoteFor)
	if term != 7 || voted != 7 || string(candidate) != "a:1" || *commits != 1 {
		t.Errorf("term %d with a vote for %q in term %d, after %d commits", term, candidate, voted, *commits)
	}
}

// TestAVoteThatIsNotWrittenStopsTheNode: raft itself would go on and try again.
func TestAVoteThatIsNotWrittenStopsTheNode(t *testing.T) {
	store, err := OpenStable(t.TempDir(), false)
	if err != nil {
		t.Fatal(err)
	}
	if err := store.Close(); err != nil {
		t.Fatal(err)
	}
	var told error
	s := store.Group(1, func(err error) { told = err })
	if err := s.SetUint64(keyVoteTerm, 7); err == nil || told == nil || !strings.Contains(told.Error(), "term or vote could not be written to "+store.path) {
		t.Errorf("the write ends with %v, the node is told %v", err, told)
	}
}
