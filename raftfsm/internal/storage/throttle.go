package storage

import (
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/raft"
)

// syncEvery limits the unsynced bytes of a snapshot.
const syncEvery = 1 << 20

// While entries are being applied, a snapshot works for workSlice and then sleeps sleepFactor
// times as long, which protects write latency on machines with few cores.
const (
	workSlice   = time.Millisecond
	sleepFactor = 7
)

// A snapshot keeps the values that are replaced while it runs. So it does not sleep while the log has
// grown by more than freeLogBytes plus a share of what the snapshot has written.
const (
	freeLogBytes = 4 << 20
	logShare     = 16
)

// throttledWriter limits a snapshot to an eighth of a core and syncs it as it grows. One large
// flush at the end would block the log's syncs, which file systems queue behind it.
type throttledWriter struct {
	sink    raft.SnapshotSink
	file    *os.File // a second descriptor for the sink's file, or nil
	pending int      // bytes since the last sync

	written int64

	logged func() int64 // see NewSnapshotWriter
	seen   int64        // its value at the start of the work slice
	began  time.Time    // start of the work slice
}

// NewSnapshotWriter returns the writer for a snapshot of the local state. logged returns the bytes of log
// that were applied since the snapshot began. Closing the writer leaves sink open.
func NewSnapshotWriter(sink raft.SnapshotSink, logged func() int64) io.WriteCloser {
	w := &throttledWriter{sink: sink, logged: logged, seen: logged(), began: time.Now()}
	if s, ok := sink.(*snapshotSink); ok {
		s.local = true // raft copies the leader's snapshots into the sink itself
		if s.store.dir != "" {
			// If this fails, the sink still syncs its file at the end.
			w.file, _ = os.Open(filepath.Join(s.store.dir, "snapshots", sink.ID()+".tmp", "state.bin"))
		}
	}
	return w
}

// Write implements io.Writer.
func (w *throttledWriter) Write(b []byte) (int, error) {
	w.throttle()
	n, err := w.sink.Write(b)
	w.pending, w.written = w.pending+n, w.written+int64(n)
	if err == nil && w.pending >= syncEvery && w.file != nil {
		w.pending = 0
		err = syncData(w.file)
	}
	return n, err
}

// throttle sleeps if the work slice is used up and the group is busy.
func (w *throttledWriter) throttle() {
	worked := time.Since(w.began)
	if worked < workSlice {
		return
	}
	if now := w.logged(); now != w.seen && now <= freeLogBytes+w.written/logShare {
		time.Sleep(sleepFactor * min(worked, 4*workSlice)) // anything longer was I/O or scheduling delay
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
