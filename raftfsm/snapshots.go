package raftfsm

import (
	"errors"
	"time"

	"github.com/hashicorp/raft"
)

// snapshotRetry is the pause after a snapshot that could not be taken, such as
// during a change of membership.
const snapshotRetry = 1 * time.Second

// keepSnapshots takes a snapshot, and truncates the log behind it, whenever
// enough entries or bytes have been applied, or applying them took long enough.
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
	err := g.reload(func(c *raft.ReloadableConfig) { c.TrailingLogs = g.trailing() })
	if err != nil {
		return err
	}
	g.stats.snapshotting.Add(1)
	defer g.stats.snapshotting.Add(-1)
	began := time.Now()
	err = g.snaps.TakeLocal(func() error { return g.await(g.raft.Snapshot()) })
	if errors.Is(err, raft.ErrNothingNewToSnapshot) {
		return nil
	}
	g.stats.snapshotFailed.Store(err != nil)
	if err != nil {
		g.node.log.Warn("snapshot failed; the log grows until one succeeds", "group", g.ID, "error", err)
		g.stats.snapshotFailures.Add(1)
		return err
	}
	g.fsm.unsavedBytes.Store(0)
	g.stats.timed(OpSnapshot, began)
	return nil
}

// snapshotRate is a low estimate of the bytes of a snapshot that are written and read per second.
const snapshotRate = 32 << 20

// replayExceeds reports whether the entries since the last snapshot took longer to apply than
// limit, unless that is 0, and than a snapshot would take.
func (f *fsm) replayExceeds(limit time.Duration) bool {
	work := time.Duration(f.work.Load())
	return limit > 0 && work >= limit && work.Seconds()*snapshotRate >= float64(f.stateBytes.Load())
}

// stopDivisor divides Config.SnapshotApplyTime at a clean stop, when a snapshot delays no client.
const stopDivisor = 20

// worthSparing is how many bytes of log a node goes through at its start without
// anybody noticing.
const worthSparing = 4 << 20

// shortenStart takes a snapshot before the node stops, where that is read faster
// than the log that it spares is gone through: when the log has grown by more than
// the state was at its last snapshot, or was slow to apply.
func (g *Group) shortenStart() {
	log := g.fsm.bytes.Load()
	if log >= max(worthSparing, g.fsm.stateBytes.Load()) || g.fsm.replayExceeds(g.node.cfg.SnapshotApplyTime/stopDivisor) {
		_ = g.Snapshot() // which tells when it fails; the log has it all
	}
}

// Replaying reports whether the replica is applying committed entries that were in its log when
// it was opened.
func (g *Group) Replaying() bool {
	return g.fsm.applied.value.Load() < min(g.replayEnd, g.raft.CommitIndex())
}

// trailing is how many entries to keep behind a snapshot, for followers that
// were away for a moment: as many as make a snapshot due, by number or by bytes.
func (g *Group) trailing() uint64 {
	keep, bytes := g.node.cfg.SnapshotEntries, g.node.cfg.SnapshotBytes
	n, b := g.fsm.entries.Load(), g.fsm.bytes.Load()
	if g.node.disk.savesSpace(g.ID) { // the size of entries before the last snapshot is unknown
		keep, bytes = min(keep, n), min(bytes, tightTrailingBytes)
	}
	if n > 0 && b > 0 {
		keep = min(keep, bytes/(b/n+1))
	}
	return uint64(max(keep, 1))
}
