package store

import (
	"strings"

	"github.com/cespare/xxhash/v2"

	"coordd/internal/hiddenkey"
	"coordd/store/internal/dict"
)

// Backlog counts what a list of a snapshot will deliver.
type Backlog struct {
	Ready   int // its elements
	Hidden  int // reserved and delayed items
	Overdue int // scheduled entries that are due
}

// Backlogs are counted while a snapshot is copied. Which lists are queues is known only at its end, so every list
// has an entry, under the hash of its name.
type Backlogs struct {
	now    int64 // Unix ms
	byList map[backlogKey]Backlog
}

type backlogKey struct {
	db   int
	name uint64
}

// CountBacklogs has CopyTo fill the result. What is due by a wall time in ms counts as overdue.
func (r *SnapshotReader) CountBacklogs(now int64) *Backlogs {
	r.backlogs = &Backlogs{now: now, byList: map[backlogKey]Backlog{}}
	return r.backlogs
}

// Of returns the backlog of a list.
func (b *Backlogs) Of(db int, list string) Backlog {
	return b.byList[backlogKey{db, xxhash.Sum64String(list)}]
}

// count takes an entry as it was decoded.
func (b *Backlogs) count(h *head, db *database, e *entry) {
	switch {
	case db.number < Databases && e.kind() == ListType:
		b.add(db.number, e.Name(), Backlog{Ready: e.obj.self.Len()})
	case !db.isReserved() || e.kind() != HashType:
	case strings.HasPrefix(e.Name(), hiddenkey.ItemsPrefix):
		b.add(db.number-reserved, e.Name()[len(hiddenkey.ItemsPrefix):], Backlog{Hidden: e.obj.self.Len()})
	case strings.HasPrefix(e.Name(), hiddenkey.SchedulePrefix):
		overdue := 0
		dict.Each(&orEmpty(e.obj.notes).deadlines, func(_ string, due Expiry) bool {
			if h.convert(due, WallClock) <= b.now {
				overdue++
			}
			return true
		})
		b.add(db.number-reserved, e.Name()[len(hiddenkey.SchedulePrefix):], Backlog{Overdue: overdue})
	}
}

func (b *Backlogs) add(db int, list string, more Backlog) {
	key := backlogKey{db, xxhash.Sum64String(list)}
	old := b.byList[key]
	b.byList[key] = Backlog{old.Ready + more.Ready, old.Hidden + more.Hidden, old.Overdue + more.Overdue}
}
