package transport

import (
	"testing"

	"github.com/hashicorp/raft"
)

func TestFollowerMatchIndex(t *testing.T) {
	var trans Transport
	var current uint64
	for _, step := range []struct {
		name                      string
		term, prev, entries, want uint64
		success                   bool
	}{
		{"entries", 1, 5, 2, 7, true},
		{"heartbeat", 1, 0, 0, 7, true},
		{"rejection", 1, 9, 1, 7, false},
		{"new term", 2, 4, 0, 4, true},
		{"late reply", 1, 7, 1, 4, true},
	} {
		req := raft.AppendEntriesRequest{Term: step.term, PrevLogEntry: step.prev, Entries: make([]*raft.Log, step.entries)}
		trans.followers.replied("b", &req, &raft.AppendEntriesResponse{Success: step.success})
		current = max(current, step.term)
		if got := trans.Follower("b", current).Match; got != step.want {
			t.Errorf("%s: match index %d, want %d", step.name, got, step.want)
		}
	}
}
