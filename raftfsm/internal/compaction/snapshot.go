// Package compaction decides when a replica takes a snapshot and truncates its log, and watches
// the disk space that this needs.
package compaction

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"coordd/internal/wait"
	"coordd/raftfsm/internal/fsm"
	"coordd/raftfsm/internal/replica"
)

// Limits say how much may be applied before a snapshot is taken.
type Limits struct {
	Entries, Bytes int64
	ApplyTime      time.Duration // bounds the replay at the next start; 0 for no limit
}

const (
	retryPause   = time.Second // after a failed snapshot, as during a configuration change
	snapshotRate = 32 << 20    // a low estimate of the bytes that are written and read per second
	stopDivisor  = 20          // divides ApplyTime at a clean stop, when a snapshot delays no client
	quickReplay  = 4 << 20     // bytes of log that do not delay a start noticeably
)

// Snapshotter takes the snapshots of one replica.
type Snapshotter struct {
	Wanted     wait.Signal  // has Run take a snapshot
	Running    atomic.Int32 // calls of Take
	LastFailed atomic.Bool
	Failures   atomic.Uint64

	replica *replica.Replica
	limits  Limits
	disk    *DiskMonitor
}

// NewSnapshotter returns the Snapshotter of r.
func NewSnapshotter(r *replica.Replica, limits Limits, disk *DiskMonitor) *Snapshotter {
	return &Snapshotter{Wanted: wait.NewSignal(), replica: r, limits: limits, disk: disk}
}

// Applied must be called when entries have been applied.
func (s *Snapshotter) Applied() {
	if b := s.replica.Backlog(); b.Entries >= s.limits.Entries || b.Bytes >= s.limits.Bytes || replayExceeds(b, s.limits.ApplyTime) {
		s.Wanted.Notify()
	}
}

// replayExceeds reports whether a backlog took longer to apply than limit, unless that is 0, and
// than a snapshot would take.
func replayExceeds(b fsm.Backlog, limit time.Duration) bool {
	return limit > 0 && b.Work >= limit && b.Work.Seconds()*snapshotRate >= float64(b.StateBytes)
}

// Run takes snapshots when they are wanted, until the replica stops.
func (s *Snapshotter) Run() {
	for ctx := s.replica.Context; ; {
		select {
		case <-ctx.Done():
			return
		case <-s.Wanted:
		}
		if s.Take() != nil && wait.Sleep(ctx, retryPause) {
			s.Wanted.Notify()
		}
	}
}

// Take returns when a snapshot is on disk and the log is truncated. Writes go on meanwhile.
func (s *Snapshotter) Take() error {
	r := s.replica
	if err := r.Reload(func(c *raft.ReloadableConfig) { c.TrailingLogs = s.trailing() }); err != nil {
		return err
	}
	r.Snapshots.LimitRetention(s.disk.Reserve == nil || s.disk.savesSpace(r.ID))
	s.Running.Add(1)
	defer s.Running.Add(-1)
	began := time.Now()
	err := r.Snapshots.TakeLocal(func() error { return r.Await(r.Raft.Snapshot()) })
	if errors.Is(err, raft.ErrNothingNewToSnapshot) {
		return nil
	}
	if s.LastFailed.Store(err != nil); err != nil {
		r.Env.Log.Warn("snapshot failed; the log grows until one succeeds", "group", r.ID, "error", err)
		s.Failures.Add(1)
		return err
	}
	r.SnapshotSaved()
	r.Stats.Record(replica.OpSnapshot, began)
	return nil
}

// BeforeStop takes a snapshot if the next start can read that faster than it can replay the log.
func (s *Snapshotter) BeforeStop() {
	if b := s.replica.Backlog(); b.Bytes >= max(quickReplay, b.StateBytes) || replayExceeds(b, s.limits.ApplyTime/stopDivisor) {
		_ = s.Take() // it logs a failure, and the log has everything
	}
}

// trailing returns how many entries to keep behind a snapshot, for followers that were briefly
// away: as many as make a snapshot due, by number or by bytes.
func (s *Snapshotter) trailing() uint64 {
	keep, bytes, b := s.limits.Entries, s.limits.Bytes, s.replica.Backlog()
	if s.disk.savesSpace(s.replica.ID) { // the size of entries before the last snapshot is unknown
		keep, bytes = min(keep, b.Entries), min(bytes, tightTrailingBytes)
	}
	if b.Entries > 0 && b.Bytes > 0 {
		keep = min(keep, bytes/(b.Bytes/b.Entries+1))
	}
	return uint64(max(keep, 1))
}
