package transport

import (
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// evenLog has entries of one size.
type evenLog struct {
	Log
	size  int
	reads int
}

func (l *evenLog) GetLog(index uint64, log *raft.Log) error {
	l.reads++
	*log = *logsFrom(index, 1, l.size)[0]
	return nil
}

func TestBatchesAreBoundedByBytes(t *testing.T) {
	const kilobyte = 1024 - entryOverhead - 1
	for name, c := range map[string]struct {
		given, last uint64
		size, want  int
	}{
		"small ones stay":             {3, 3, 10, 3},
		"large ones are cut":          {3, 3, maxBatchBytes / 3, 2},
		"the first always stays":      {3, 3, 2 * maxBatchBytes, 1},
		"extended to the last":        {MaxAppendEntries, 1000, 10, 1000},
		"extended to the limit":       {MaxAppendEntries, 1 << 20, kilobyte, maxBatchBytes / 1024},
		"not extended if raft chose":  {3, 1000, 10, 3},
		"tiny ones count with memory": {MaxAppendEntries, 1 << 20, 0, maxBatchBytes / (entryOverhead + 1)},
	} {
		req, log := &raft.AppendEntriesRequest{Entries: logsFrom(1, c.given, c.size)}, &evenLog{size: c.size}
		fillBatch(req, log, c.last, maxBatchBytes)
		if n := len(req.Entries); n != c.want || req.Entries[n-1].Index != uint64(n) || log.reads > n {
			t.Errorf("%s: %d entries after %d reads, want %d", name, n, log.reads, c.want)
		}
	}
}

func TestBatchesShrinkForASlowFollower(t *testing.T) {
	var trans Transport
	for i, step := range []struct {
		took time.Duration
		err  error
		want int
	}{
		{time.Millisecond, nil, 4 << 20},
		{2 * time.Second, nil, 2 << 20},
		{RPCTimeout, errors.New("timeout"), 64 << 10},
		{2 * time.Second, nil, 64 << 10},
		{time.Second, nil, 128 << 10},
	} {
		trans.followers.resizeBatch("b", 1, step.took, step.err)
		if got := trans.Follower("b", 1).batchBytes(); got != step.want {
			t.Errorf("step %d: %d bytes, want %d", i, got, step.want)
		}
	}
}
