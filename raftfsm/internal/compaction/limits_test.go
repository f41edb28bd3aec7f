package compaction

import (
	"testing"
	"time"

	"coordd/raftfsm/internal/fsm"
)

const mb = 1 << 20

var defaults = Limits{Entries: 16384, Bytes: 64 * mb, ScaleEntries: true, ScaleBytes: true, ApplyTime: 5 * time.Second}

// firstDue applies entries of one size until a snapshot is due.
func firstDue(l Limits, b fsm.Backlog, size int64, groups int) fsm.Backlog {
	for !l.due(b, groups) {
		b.Entries, b.Bytes = b.Entries+1, b.Bytes+size
	}
	return b
}

// A snapshot waits until the log is as large as the state, unless a start would then be slow.
func TestScaledLimitsBoundDiskTrafficAndRestarts(t *testing.T) {
	for _, state := range []int64{0, mb, 60 * mb, 500 * mb, 4000 * mb} {
		for _, size := range []int64{60, 250, 10_000, mb} {
			for _, groups := range []int{1, 16} {
				for _, perByte := range []time.Duration{2, 18} { // to load large and small values
					load := time.Duration(state) * perByte
					b := firstDue(defaults, fsm.Backlog{StateBytes: state, LoadTime: load}, size, groups)
					minimum := min(defaults.Entries*size, defaults.Bytes)
					spare := 2*load + defaults.ApplyTime/time.Duration(groups)
					start := replayTime(b) + time.Duration(defaults.trailing(b, groups))*entryVerifyTime
					switch {
					case b.Bytes < minimum || b.Bytes > max(state, minimum)+size:
						t.Errorf("%d groups, %+v: the log has the wrong size", groups, b)
					case b.Bytes < state && replayTime(b) < 2*load:
						t.Errorf("%d groups, %+v: the snapshot is early", groups, b)
					case b.Bytes > minimum+size && start > spare+load/3:
						t.Errorf("%d groups, %+v: a start spends %v on the log", groups, b, start)
					}
				}
			}
		}
	}
}

func TestThresholdsThatWereSetDoNotScale(t *testing.T) {
	large := fsm.Backlog{StateBytes: 4000 * mb, LoadTime: time.Minute}
	entries, bytes := defaults, defaults
	entries.Entries, entries.ScaleEntries, bytes.Bytes, bytes.ScaleBytes = 100, false, 10_000, false
	for _, l := range []Limits{entries, bytes} {
		if b := firstDue(l, large, 100, 1); b.Entries != 100 || l.trailing(b, 1) > 100 {
			t.Errorf("%+v: due after %d entries, of which it keeps %d", l, b.Entries, l.trailing(b, 1))
		}
	}
}

func TestTheLogCoversFiveMinutesOfAFollowersAbsence(t *testing.T) {
	const missed, size = 5 * 60 * 400, 250
	for _, state := range []int64{50 * mb, 500 * mb} {
		for _, entries := range []int64{10, missed, 10 * missed} { // since the last snapshot, as SAVE can come at any time
			b := fsm.Backlog{Entries: entries, Bytes: entries * size, StateBytes: state, LoadTime: time.Duration(state)}
			if kept := defaults.trailing(b, 1); kept < missed || kept*size > state {
				t.Errorf("%+v: %d entries are kept", b, kept)
			}
		}
	}
}
