package storage

import (
	"testing"

	"github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

func TestSegmentsFreeTheirWriteBuffers(t *testing.T) {
	info := types.SegmentInfo{BaseIndex: 1, MinIndex: 1, SizeLimit: keepWriteBuffer * 5 / 4}
	w, err := trimmingFiler{segment.NewFiler(t.TempDir(), fs.New())}.Create(info)
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	for i, step := range []struct {
		size  int
		keeps bool
	}{{keepWriteBuffer, false}, {100, true}, {keepWriteBuffer / 4, false}} { // the last seals the segment
		index := uint64(i + 1)
		if err := w.Append([]types.LogEntry{{Index: index, Data: make([]byte, step.size)}}); err != nil {
			t.Fatal(err)
		}
		if kept := cap(*w.(trimmingWriter).buffer); kept > 0 != step.keeps {
			t.Errorf("%d bytes are kept after an append of %d", kept, step.size)
		}
		if got, err := w.GetLog(index); err != nil || len(got.Bs) != step.size {
			t.Fatalf("entry %d: %v", index, err)
		}
	}
	if kept := cap(w.(trimmingWriter).offsets.Load().([]uint32)); kept > 16 {
		t.Errorf("a sealed segment of 3 entries has room for %d offsets", kept)
	}
}
