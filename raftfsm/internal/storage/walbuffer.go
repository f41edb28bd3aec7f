package storage

import (
	"reflect"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

const (
	// keepWriteBuffer is the largest write buffer that an open segment keeps.
	keepWriteBuffer = 128 << 10
	// maxSharedBuffer is the largest that returns to sharedBuffers.
	maxSharedBuffer = 4 << 20
)

// sharedBuffers serve the larger appends of all groups, so that their memory does not add up or outlast a burst.
var sharedBuffers = sync.Pool{New: func() any { return new([]byte) }}

// readBuffer is how much is read of an entry before its size is known. A larger one takes a second read.
const readBuffer = 2 << 10

// newFiler replaces raft-wal's read buffers. It fills 64 KB for each entry, which is most of the time
// of a replay. TestSmallEntriesTakeSmallReads checks the unexported field against the library.
func newFiler(dir string, files types.VFS) *segment.Filer {
	f := segment.NewFiler(dir, files)
	buffers := (*sync.Pool)(reflect.ValueOf(f).Elem().FieldByName("bufPool").Addr().UnsafePointer())
	buffers.New = func() any { return make([]byte, readBuffer) }
	return f
}

// trimmingFiler frees the write buffers of segments. raft-wal keeps each at the size of its
// largest append, rounded up to a power of two, until the segment is deleted. It also keeps
// 128 KB for the offsets of entries, however few the segment has.
type trimmingFiler struct{ types.SegmentFiler }

// Create implements types.SegmentFiler.
func (f trimmingFiler) Create(info types.SegmentInfo) (types.SegmentWriter, error) {
	return newTrimmingWriter(f.SegmentFiler.Create(info))
}

// RecoverTail implements types.SegmentFiler.
func (f trimmingFiler) RecoverTail(info types.SegmentInfo) (types.SegmentWriter, error) {
	return newTrimmingWriter(f.SegmentFiler.RecoverTail(info))
}

type trimmingWriter struct {
	types.SegmentWriter
	buffer  *[]byte       // the library's, which is empty between appends
	offsets *atomic.Value // the library's []uint32
}

// newTrimmingWriter reaches for unexported fields, since the library has no way to release them.
// TestSegmentsFreeTheirWriteBuffers checks this against the library.
func newTrimmingWriter(w types.SegmentWriter, err error) (types.SegmentWriter, error) {
	if err != nil {
		return nil, err
	}
	fields := reflect.ValueOf(w).Elem()
	buffer, offsets := fields.FieldByName("writer").FieldByName("commitBuf"), fields.FieldByName("offsets")
	return trimmingWriter{w, (*[]byte)(buffer.Addr().UnsafePointer()), (*atomic.Value)(offsets.Addr().UnsafePointer())}, nil
}

// Append implements types.SegmentWriter.
func (w trimmingWriter) Append(entries []types.LogEntry) error {
	const frameBytes, indexBytes = 16, 256 << 10 // if these do not suffice, the library grows the buffer
	size := len(*w.buffer)
	for _, e := range entries {
		size += len(e.Data) + frameBytes
	}
	var shared *[]byte
	if size > keepWriteBuffer {
		if shared = sharedBuffers.Get().(*[]byte); cap(*shared) < size {
			*shared = make([]byte, 0, size+indexBytes)
		}
		*w.buffer = append(*shared, *w.buffer...)
	}
	err := w.SegmentWriter.Append(entries)
	sealed, _, _ := w.Sealed()
	if len(*w.buffer) == 0 && (sealed || cap(*w.buffer) > keepWriteBuffer) {
		*w.buffer = nil
		if shared != nil && cap(*shared) <= maxSharedBuffer {
			sharedBuffers.Put(shared)
		}
	}
	if sealed {
		w.offsets.Store(slices.Clone(w.offsets.Load().([]uint32)))
	}
	return err
}
