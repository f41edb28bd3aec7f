package raftfsm

import (
	"errors"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/sys/unix"
)

// snapshotRetry is the pause after a snapshot that could not be taken, such as
// during a change of membership.
const snapshotRetry = 1 * time.Second

// keepSnapshots takes a snapshot, and truncates the log behind it, whenever
// enough entries or bytes have been applied.
func (g *Group) keepSnapshots() {
	for {
		select {
		case <-g.closed:
			return
		case <-g.wantSnap:
		}
		if err := g.Snapshot(); err != nil {
			select {
			case <-g.closed:
				return
			case <-time.After(snapshotRetry):
				poke(g.wantSnap)
			}
		}
	}
}

// Snapshot takes a snapshot of the group on this node and truncates its log. It
// returns when the snapshot is on disk; writes go on meanwhile.
func (g *Group) Snapshot() error {
	rc := g.raft.ReloadableConfig()
	rc.TrailingLogs = g.trailing()
	if err := g.raft.ReloadConfig(rc); err != nil {
		return err
	}
	err := g.snaps.order.takeLocal(func() error { return g.await(g.raft.Snapshot()) })
	if errors.Is(err, raft.ErrNothingNewToSnapshot) {
		return nil
	}
	if err != nil {
		g.node.log.Warn("snapshot failed; the log grows until one succeeds", "group", g.ID, "error", err)
	}
	return err
}

// worthSparing is how many bytes of log a node goes through at its start without
// anybody noticing.
const worthSparing = 4 << 20

// shortenStart takes a snapshot before the node stops, where that is read faster
// than the log that it spares is gone through: when the log has grown by more than
// the state was at its last snapshot.
func (g *Group) shortenStart() {
	log := g.fsm.bytes.Load()
	if log < worthSparing {
		return
	}
	if last, err := g.snaps.List(); err != nil || len(last) > 0 && last[0].Size > log {
		return
	}
	_ = g.Snapshot() // which tells when it fails; the log has it all
}

// trailing is how many entries to keep behind a snapshot, for followers that
// were away for a moment: as many as make a snapshot due, by number or by bytes.
func (g *Group) trailing() uint64 {
	keep := g.node.cfg.SnapshotEntries
	if n, b := g.fsm.entries.Load(), g.fsm.bytes.Load(); n > 0 && b > 0 {
		keep = min(keep, g.node.cfg.SnapshotBytes/(b/n+1))
	}
	return uint64(max(keep, 1))
}

// syncEvery is how many bytes of a snapshot may wait to reach the disk.
const syncEvery = 1 << 20

// While entries are applied, a snapshot is written for stint at a time, and rests
// for restTimes as long: on a machine of few processors those who write would
// notice more.
const (
	stint     = time.Millisecond
	restTimes = 7
)

// pacedWriter writes a snapshot without getting into the way of those who are
// served meanwhile: it takes an eighth of a processor's time, and has the file synced
// as it grows. Left to the end, the flush of a large file would hold up the log's
// own syncs for as long as it takes: file systems order the one behind the other.
type pacedWriter struct {
	sink    raft.SnapshotSink
	file    *os.File // the sink's file, opened once more; nil where that failed
	pending int      // bytes since the last sync

	applied func() uint64 // the group's applied index
	seen    uint64        // that index when the stint began
	began   time.Time     // when it did
}

func newPacedWriter(sink raft.SnapshotSink, groupDir string, applied func() uint64) *pacedWriter {
	if s, ok := sink.(*snapshotSink); ok {
		s.local = true // raft copies the leader's snapshots into the sink itself
	}
	// Where raft.FileSnapshotStore keeps a snapshot that is being written.
	f, err := os.Open(filepath.Join(groupDir, "snapshots", sink.ID()+".tmp", "state.bin"))
	if err != nil {
		f = nil // the sink syncs at its end in any case
	}
	return &pacedWriter{sink: sink, file: f, applied: applied, seen: applied(), began: time.Now()}
}

// Write implements io.Writer.
func (w *pacedWriter) Write(b []byte) (int, error) {
	w.rest()
	n, err := w.sink.Write(b)
	w.pending += n
	if err == nil && w.pending >= syncEvery && w.file != nil {
		w.pending = 0
		err = unix.Fdatasync(int(w.file.Fd()))
	}
	return n, err
}

// rest ends a stint that has lasted long enough.
func (w *pacedWriter) rest() {
	worked := time.Since(w.began)
	if worked < stint {
		return
	}
	if now := w.applied(); now != w.seen {
		time.Sleep(restTimes * min(worked, 4*stint)) // more was waiting, for the disk or a processor
		w.seen = now
	}
	w.began = time.Now()
}

func (w *pacedWriter) close() {
	if w.file != nil {
		_ = w.file.Close() // was only read from and synced
	}
}
