package raftfsm

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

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

// Disk returns the result of the latest check of free space. See Config.DiskReserve.
func (n *Node) Disk() DiskStatus { return n.disk.current() }

// diskMonitor watches free disk space, and compacts logs early when it is short.
type diskMonitor struct {
	dir     string
	log     *slog.Logger
	reserve func() int64
	idle    idleGroups
	groups  func() []*Group

	status atomic.Pointer[DiskStatus]
}

// start checks once, and then runs until ctx ends. Checks do not wait for snapshots.
func (m *diskMonitor) start(ctx context.Context, goFunc func(func())) {
	if m.reserve == nil {
		return
	}
	m.check()
	paused := map[uint32]time.Time{}
	for _, task := range []func(){m.check, func() { m.compact(paused) }} {
		goFunc(func() {
			for tick := time.Tick(diskCheckInterval); ; task() {
				select {
				case <-ctx.Done():
					return
				case <-tick:
				}
			}
		})
	}
}

func (m *diskMonitor) current() DiskStatus {
	if s := m.status.Load(); s != nil {
		return *s
	}
	return DiskStatus{}
}

func (m *diskMonitor) check() {
	free, total := storage.DiskSpace(m.dir)
	previous := m.current()
	var snapshots int64
	var inUse int
	for _, g := range m.groups() {
		snapshots += g.snaps.SpaceNeeded(g.fsm.bytes.Load() + g.fsm.unsavedBytes.Load())
		if !m.idle.has(g.ID) {
			inUse++
		}
	}
	// A program that is still filling the disk would take the ballast's space too.
	if total > 0 && free >= previous.Free {
		if storage.ReleaseBallast(m.dir, free) {
			m.log.Error("the disk is full; deleted the ballast file to keep the log writable", "dir", m.dir)
		}
		storage.SizeBallast(m.dir, free, inUse)
	}
	s := assessDisk(previous, free, total, m.reserve(), snapshots)
	m.status.Store(&s)
	switch {
	case s.Low && !previous.Low:
		m.log.Warn("disk space is low, rejecting writes that add data", "free", s.Free, "required", s.Required, "dir", m.dir)
	case previous.Low && !s.Low:
		m.log.Info("disk space has recovered, accepting all writes", "free", s.Free, "required", s.Required)
	}
}

// savesSpace reports whether a group should keep only one snapshot and little log.
func (m *diskMonitor) savesSpace(group uint32) bool { return m.current().tight || m.isIdle(group) }

func (m *diskMonitor) isIdle(group uint32) bool {
	return m.reserve != nil && m.idle.has(group)
}

// compact snapshots the groups that can free space, one at a time. paused holds the time
// before which a group is left alone, unless it has filled a log segment.
func (m *diskMonitor) compact(paused map[uint32]time.Time) {
	for _, g := range m.groups() {
		if g.isClosed() || !m.savesSpace(g.ID) {
			continue
		}
		due := g.fsm.bytes.Load() >= storage.SegmentSize
		if !due && (m.current().Low || m.isIdle(g.ID)) && time.Now().After(paused[g.ID]) {
			first, _ := g.logs.FirstIndex() // even a small entry may have deleted much data
			due = first > 0 && first < g.fsm.applied.value.Load()
		}
		if !due {
			continue
		}
		began := time.Now()
		g.snaps.DropOlder()
		_ = g.Snapshot() // it logs a failure
		g.snaps.DropOlder()
		paused[g.ID] = time.Now().Add(max(time.Second, min(4*time.Since(began), time.Minute)))
	}
}
