package compaction

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"coordd/internal/wait"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/storage"
)

const (
	diskCheckInterval  = 100 * time.Millisecond
	defaultDiskReserve = 256 << 20
	// tightTrailingBytes is how much log is kept behind a snapshot while disk space is being saved.
	tightTrailingBytes = 1 << 20
)

// DiskStatus describes the file system of the data directory, in bytes. It is zero if the
// file system does not report its size.
type DiskStatus struct {
	Free, Total int64
	// Required is the reserve plus the estimated size of the next snapshot of every group.
	Required int64
	// Low means that Free is below Required, so the data should not grow.
	Low bool
	// Critical means that less than half of the reserve is left.
	Critical bool

	tight bool // Low, or within one reserve of it
}

// assessDisk returns the status that follows previous. A reserve of 0 selects the default.
func assessDisk(previous DiskStatus, free, total, reserve, snapshots int64) DiskStatus {
	if total == 0 {
		return DiskStatus{}
	}
	if reserve = min(reserve, 1<<60); reserve == 0 {
		reserve = min(defaultDiskReserve, total/4)
	}
	s := DiskStatus{Free: free, Total: total, Required: reserve + snapshots, Critical: free < reserve/2}
	if previous.Low {
		s.Required += reserve / 16 // so that the state does not flap
	}
	s.Low, s.tight = free < s.Required, free < s.Required+reserve
	return s
}

// DiskMonitor watches free disk space, and compacts logs early when it is short or data has been deleted.
type DiskMonitor struct {
	Dir     string
	Log     *slog.Logger
	Reserve func() int64 // 0 selects the default; if the function is nil, the monitor does nothing
	Idle    cluster.Idle
	Groups  func() []*Snapshotter
	// DataSize, if not nil, returns the bytes of a group's data in memory. It is called often, and must not block.
	DataSize func(group uint32) (bytes int64, ok bool)

	status atomic.Pointer[DiskStatus]
	inUse  atomic.Int64   // groups that are not idle
	shrink shrinkDetector // used by compact only
}

// Start checks once, and then runs on goroutines from spawn until ctx ends. Checks do not wait for snapshots.
func (m *DiskMonitor) Start(ctx context.Context, activity *wait.Activity, spawn func(func())) {
	if m.Reserve == nil {
		return
	}
	m.check()
	paused := map[uint32]time.Time{}
	spawn(func() { activity.Every(ctx, diskCheckInterval, m.check) })
	spawn(func() { activity.Every(ctx, diskCheckInterval, func() { m.compact(paused) }) })
}

// Status returns the result of the latest check.
func (m *DiskMonitor) Status() DiskStatus {
	if s := m.status.Load(); s != nil {
		return *s
	}
	return DiskStatus{}
}

func (m *DiskMonitor) check() {
	free, total := storage.DiskSpace(m.Dir)
	previous := m.Status()
	var snapshots, logs int64
	var inUse int
	for _, g := range m.Groups() {
		backlog := g.replica.Backlog()
		snapshots += g.replica.Snapshots.SpaceNeeded(backlog.Bytes + backlog.UnsavedBytes)
		logs += backlog.Bytes
		if !m.Idle.Has(g.replica.ID) {
			inUse++
		}
	}
	// A program that is still filling the disk would take the ballast's space too.
	if total > 0 && free >= previous.Free {
		if storage.ReleaseBallast(m.Dir, free) {
			m.Log.Error("the disk is full; deleted the ballast file to keep the log writable", "dir", m.Dir)
		}
		storage.SizeBallast(m.Dir, free, inUse)
	}
	s := assessDisk(previous, free, total, m.Reserve(), snapshots)
	s.tight = s.tight || total > 0 && free < s.Required+logs // a long log leaves time for a long snapshot
	m.status.Store(&s)
	m.inUse.Store(int64(inUse))
	switch {
	case s.Low && !previous.Low:
		m.Log.Warn("disk space is low, rejecting writes that add data", "free", s.Free, "required", s.Required, "dir", m.Dir)
	case previous.Low && !s.Low:
		m.Log.Info("disk space has recovered, accepting all writes", "free", s.Free, "required", s.Required)
	}
}

func (m *DiskMonitor) groupsInUse() int { return int(max(m.inUse.Load(), 1)) }

// savesSpace reports whether a group should keep only one snapshot and little log.
func (m *DiskMonitor) savesSpace(group uint32) bool { return m.Status().tight || m.isIdle(group) }

func (m *DiskMonitor) isIdle(group uint32) bool {
	return m.Reserve != nil && m.Idle.Has(group)
}

// compact snapshots the groups that can free space, one at a time. paused holds the time
// before which a group is left alone, unless it has filled a log segment.
func (m *DiskMonitor) compact(paused map[uint32]time.Time) {
	groups := m.Groups()
	m.detectDeletion(groups)
	for _, s := range groups {
		g := s.replica
		if g.Closed() {
			continue
		}
		s.compactAfterDeletion()
		if !m.savesSpace(g.ID) {
			continue
		}
		if m.isIdle(g.ID) {
			g.Log.Trim()
		}
		due := g.Backlog().Bytes >= storage.SegmentSize
		if !due && (m.Status().Low || m.isIdle(g.ID)) && time.Now().After(paused[g.ID]) {
			first, _ := g.Log.FirstIndex() // even a small entry may have deleted much data
			due = first > 0 && first < g.Applied()
		}
		if !due {
			continue
		}
		began := time.Now()
		_ = s.takeToFreeSpace(tightTrailingBytes) // it logs a failure
		paused[g.ID] = time.Now().Add(max(time.Second, min(4*time.Since(began), time.Minute)))
	}
}

func (m *DiskMonitor) detectDeletion(groups []*Snapshotter) {
	if m.DataSize == nil {
		return
	}
	data := make([]*groupData, len(groups))
	for i, s := range groups {
		measured, ok := m.DataSize(s.replica.ID)
		s.data.observe(s.replica.Backlog(), measured, ok)
		data[i] = &s.data
	}
	m.shrink.check(time.Now(), data)
}

func (s *Snapshotter) compactAfterDeletion() {
	retained := s.replica.Snapshots.RetainsLog // then a snapshot would not shorten the log
	if !s.data.due || s.Running.Load() > 0 || retained() {
		return
	}
	s.data.due = false // after a failure, the next check marks it again
	if s.takeToFreeSpace(max(s.data.size/2, tightTrailingBytes)) == nil && !retained() {
		s.data.reset(s.replica.Backlog())
	}
}
