package storage

import (
	"strings"
	"testing"
)

// A term that is stored late does not replace a newer one.
func TestATermOnDiskDoesNotGoBack(t *testing.T) {
	store, err := OpenStable(t.TempDir(), false)
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	s := &voteStore{Stable: store.Group(1, func(err error) { t.Error(err) })}
	for _, term := range []uint64{3, 6, 4, 5} {
		if err := s.SetUint64(keyTerm, term); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.SetUint64(keyVoteTerm, 5); err != nil {
		t.Fatal(err)
	}
	if term, err := s.Verify(6); err != nil || term != 6 {
		t.Errorf("the term is %d, %v", term, err)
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
