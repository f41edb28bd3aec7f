package storage

import (
	"errors"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

func TestTrimKeepsEveryEntry(t *testing.T) {
	dir, last := t.TempDir(), uint64(0)
	for round, size := range []int{10, zeroStep, 10, SegmentSize, 10, 10} {
		l, err := openLogDir(dir, Config{Kind: "wal", Logger: hclog.NewNullLogger(), Fatal: func(err error) { t.Error(err) }})
		if err != nil {
			t.Fatal(err)
		}
		for range 2 {
			l.Trim()
			last++
			err = errors.Join(err, l.Backend.StoreLogs(logsFrom(last, 1, size)))
		}
		for index := range last {
			err = errors.Join(err, l.Backend.GetLog(index+1, new(raft.Log)))
		}
		if err = errors.Join(err, l.Close()); err != nil {
			t.Fatalf("round %d: %v", round, err)
		}
	}
}
