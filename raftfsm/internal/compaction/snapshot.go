// Package compaction decides when a replica takes a snapshot and truncates its log, and watches
// the disk space that this needs.
package compaction

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"coordd/internal/wait"
	"coordd/raftfsm/internal/replica"
)

const (
	retryPause  = time.Second // after a failed snapshot, as during a configuration change
	stopDivisor = 20          // divides ApplyTime at a clean stop, when a snapshot delays no client
	quickReplay = 4 << 20     // bytes of log that do not delay a start noticeably
)

// Snapshotter takes the snapshots of one replica.
type Snapshotter struct {
	Wanted     wait.Signal  // has Run take a snapshot
	Running    atomic.Int32 // calls of Take
	LastFailed atomic.Bool
	Failures   atomic.Uint64

	mayBeDue wait.Signal
	replica  *replica.Replica
	limits   Limits
	disk     *DiskMonitor
	data     groupData // used by disk only
}

// NewSnapshotter returns the Snapshotter of r.
func NewSnapshotter(r *replica.Replica, limits Limits, disk *DiskMonitor) *Snapshotter {
	return &Snapshotter{Wanted: wait.NewSignal(), mayBeDue: wait.NewSignal(), replica: r, limits: limits, disk: disk}
}

// Applied must be called when entries have been applied.
func (s *Snapshotter) Applied() {
	if s.isDue() {
		s.mayBeDue.Notify()
	}
}

// isDue is false during a snapshot, which is about to change the answer.
func (s *Snapshotter) isDue() bool {
	return s.Running.Load() == 0 && s.limits.due(s.replica.Backlog(), s.disk.groupsInUse())
}

// Run takes snapshots when they are wanted, until the replica stops.
func (s *Snapshotter) Run() {
	for ctx := s.replica.Context; ; {
		select {
		case <-ctx.Done():
			return
		case <-s.Wanted:
		case <-s.mayBeDue:
			if !s.isDue() {
				continue
			}
		}
		if s.Take() != nil && wait.Sleep(ctx, retryPause) {
			s.Wanted.Notify()
		}
	}
}

// Take returns when a snapshot is on disk and the log is truncated. Writes go on meanwhile.
func (s *Snapshotter) Take() error {
	b := s.replica.Backlog()
	if s.disk.savesSpace(s.replica.ID) {
		return s.take(s.limits.trailingWithin(b, tightTrailingBytes))
	}
	return s.take(s.limits.trailing(b, s.disk.groupsInUse()))
}

// takeToFreeSpace leaves one snapshot, and at most so many bytes of log behind it.
func (s *Snapshotter) takeToFreeSpace(trailingBytes int64) error {
	s.replica.Snapshots.DropOlder()
	defer s.replica.Snapshots.DropOlder()
	return s.take(s.limits.trailingWithin(s.replica.Backlog(), trailingBytes))
}

// take keeps so many entries behind the snapshot.
func (s *Snapshotter) take(trailing int64) error {
	r := s.replica
	if err := r.Reload(func(c *raft.ReloadableConfig) { c.TrailingLogs = uint64(max(trailing, 1)) }); err != nil {
		return err
	}
	r.Snapshots.LimitRetention(s.disk.Reserve == nil || s.disk.savesSpace(r.ID))
	s.Running.Add(1)
	defer s.Applied()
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
