package raftfsm

import (
	"fmt"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"coordd/internal/testing/short"
)

// A node that stops leaves a snapshot where that is less to read than the log
// that it spares: not for a little log, nor for one smaller than the state.
func TestStopLeavesASnapshot(t *testing.T) {
	short.Skip(t)
	cfg := testConfig(t, t.TempDir(), freeAddr(t))
	cfg.SnapshotBytes = 1 << 30
	megabyte := strings.Repeat("x", 1<<20)
	last := uint64(0) // index of the snapshot before
	for _, step := range []struct {
		what      string
		megabytes int
		snapshot  bool
	}{
		{"a little log", 1, false},
		{"a log without a snapshot", 5, true},
		{"nothing new", 0, false},
		{"a log smaller than the state", 5, false},
		{"a log as large as the state", 4, true},
	} {
		n := start(t, cfg)
		waitReady(t, n)
		for i := range step.megabytes {
			propose(t, n, fmt.Sprintf("k %d%s", i, megabyte))
		}
		group := n.dir.GroupPath(1)
		n.stop()
		store, err := raft.NewFileSnapshotStoreWithLogger(group, 1, hclog.NewNullLogger())
		if err != nil {
			t.Fatal(err)
		}
		found, err := store.List()
		if err != nil {
			t.Fatal(err)
		}
		taken := len(found) > 0 && found[0].Index > last
		if taken {
			last = found[0].Index
		}
		if taken != step.snapshot {
			t.Errorf("%s: a snapshot was taken at the stop: %v, want %v", step.what, taken, step.snapshot)
		}
	}
}
