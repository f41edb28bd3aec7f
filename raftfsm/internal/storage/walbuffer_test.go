package storage

import (
	"bytes"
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

func TestSmallEntriesTakeSmallReads(t *testing.T) {
	w, err := newFiler(t.TempDir(), fs.New()).Create(types.SegmentInfo{BaseIndex: 1, MinIndex: 1, SizeLimit: SegmentSize})
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	for i, size := range []int{1, readBuffer - 8, readBuffer - 7, readBuffer, 64 << 10} { // a frame's header has 8 bytes
		index, data := uint64(i+1), bytes.Repeat([]byte{byte(i + 1)}, size)
		if err := w.Append([]types.LogEntry{{Index: index, Data: data}}); err != nil {
			t.Fatal(err)
		}
		got, err := w.GetLog(index)
		if err != nil || !bytes.Equal(got.Bs, data) {
			t.Fatalf("the entry of %d bytes differs; error %v", size, err)
		}
		if cap(got.Bs) > max(size, readBuffer) {
			t.Errorf("%d bytes were read for an entry of %d", cap(got.Bs), size)
		}
	}
}
