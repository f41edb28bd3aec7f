package storage

import (
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/raft"
)

// syncEvery is how many bytes of a snapshot may wait to reach the disk.
const syncEvery = 1 << 20

// While entries are applied, a snapshot is written for stint at a time, and rests
// for sleepFactor as long: on a machine of few processors those who write would
// notice more.
const (
	workSlice   = time.Millisecond
	sleepFactor = 7
)

// throttledWriter writes a snapshot without getting into the way of those who are
// served meanwhile: it takes an eighth of a processor's time, and has the file synced
// as it grows. Left to the end, the flush of a large file would hold up the log's
// own syncs for as long as it takes: file systems order the one behind the other.
type throttledWriter struct {
	sink    raft.SnapshotSink
	file    *os.File // the sink's file, opened once more; nil where that failed
	pending int      // bytes since the last sync

	applied func() uint64 // the group's applied index
	seen    uint64        // that index when the stint began
	began   time.Time     // when it did
}

// NewSnapshotWriter returns the writer for a snapshot of the local state. applied returns
// the group's applied index. Closing the writer leaves sink open.
func NewSnapshotWriter(sink raft.SnapshotSink, applied func() uint64) io.WriteCloser {
	w := &throttledWriter{sink: sink, applied: applied, seen: applied(), began: time.Now()}
	if s, ok := sink.(*snapshotSink); ok {
		s.local = true // raft copies the leader's snapshots into the sink itself
		// If this fails, the sink still syncs its file at the end.
		w.file, _ = os.Open(filepath.Join(s.store.dir, "snapshots", sink.ID()+".tmp", "state.bin"))
	}
	return w
}

// Write implements io.Writer.
func (w *throttledWriter) Write(b []byte) (int, error) {
	w.throttle()
	n, err := w.sink.Write(b)
	w.pending += n
	if err == nil && w.pending >= syncEvery && w.file != nil {
		w.pending = 0
		err = syncData(w.file)
	}
	return n, err
}

// rest ends a stint that has lasted long enough.
func (w *throttledWriter) throttle() {
	worked := time.Since(w.began)
	if worked < workSlice {
		return
	}
	if now := w.applied(); now != w.seen {
		time.Sleep(sleepFactor * min(worked, 4*workSlice)) // more was waiting, for the disk or a processor
		w.seen = now
	}
	w.began = time.Now()
}

// Close implements io.Closer.
func (w *throttledWriter) Close() error {
	if w.file == nil {
		return nil
	}
	return w.file.Close()
}
