package compaction

import (
	"time"

	"coordd/raftfsm/internal/fsm"
)

// Limits say how much may be applied before a snapshot is taken.
type Limits struct {
	Entries, Bytes int64
	// A threshold that scales is only a minimum. Beyond it a snapshot waits until the log is as large as the
	// state, so that the disk traffic of a write does not grow with the data, or until a restart would be slow.
	ScaleEntries, ScaleBytes bool
	ApplyTime                time.Duration // bounds the replay at the next start; 0 for no limit
}

const (
	snapshotRate = 32 << 20 // a low estimate of the bytes that are written and read per second

	// What a start spends on an entry that it only verifies, on a small one that it replays, and on each byte.
	entryVerifyTime = 5 * time.Microsecond
	entryReplayTime = 22 * time.Microsecond
	byteReplayTime  = 4 * time.Nanosecond
)

// due reports whether a backlog calls for a snapshot. groups counts the replicas that a start replays together.
func (l Limits) due(b fsm.Backlog, groups int) bool {
	entries, bytes := b.Entries >= l.Entries, b.Bytes >= l.Bytes
	switch {
	case entries && !l.ScaleEntries, bytes && !l.ScaleBytes, replayExceeds(b, l.ApplyTime):
		return true
	case !entries && !bytes:
		return false
	}
	return b.Bytes >= b.StateBytes || l.ApplyTime > 0 && replayTime(b) >= 2*b.LoadTime+l.ApplyTime/time.Duration(2*groups)
}

func replayTime(b fsm.Backlog) time.Duration {
	return max(b.Work, time.Duration(b.Entries)*entryReplayTime) + time.Duration(b.Bytes)*byteReplayTime
}

// replayExceeds reports whether a backlog took longer to apply than limit, unless that is 0, and
// than a snapshot would take.
func replayExceeds(b fsm.Backlog, limit time.Duration) bool {
	return limit > 0 && b.Work >= limit && b.Work.Seconds()*snapshotRate >= float64(b.StateBytes)
}

// trailing returns how many entries to keep behind a snapshot, for followers that were away: as many as
// make a snapshot due, unless a start would take long to verify them. It assumes that they are like those of the backlog.
func (l Limits) trailing(b fsm.Backlog, groups int) int64 {
	size := entrySize(b)
	entries, bytes := l.Entries, l.Bytes
	if l.ScaleEntries && b.Entries > 0 {
		verifyTime := (b.LoadTime + l.ApplyTime/time.Duration(groups)) / 4
		entries = max(entries, min(b.StateBytes/size, int64(verifyTime/entryVerifyTime)))
	}
	if l.ScaleBytes {
		bytes = max(bytes, b.StateBytes)
	}
	return min(entries, bytes/size)
}

// trailingWithin is trailing for at most so many bytes. The size of entries before the backlog is unknown.
func (l Limits) trailingWithin(b fsm.Backlog, bytes int64) int64 {
	return min(l.trailing(b, 1), b.Entries, bytes/entrySize(b))
}

func entrySize(b fsm.Backlog) int64 { return b.Bytes/max(b.Entries, 1) + 1 }
