package queue

import (
	"sort"

	"github.com/zeebo/xxh3"

	"coordd/commands/internal/coordination/calendar"
	"coordd/commands/internal/handler"
	"coordd/internal/features"
	"coordd/internal/varint"
	"coordd/store"
)

// scheduled is a stored item. Its encoding is part of the snapshot format.
type scheduled struct {
	every     int64 // ms; 0 if it does not repeat by an interval
	postponed int64 // ms by which its deadline is after the time when it was due
	value     string

	// From feature version 4.
	expression, zone string // of CRON, and the resolved TZ
	cron             calendar.Cron
	skipIfPending    bool
	pushed           uint64 // with skipIfPending, the hash of the last item; 0 if there was none

	runs runs

	// due is the wall time of its next run, from feature version 9. Unlike the deadline it is not converted between
	// clocks, so a restored backup has the same.
	due int64
}

// runs is what has become of the repeats of an entry, from feature version 7.
type runs struct {
	lastPush int64 // Unix ms, or 0
	skipped  int64 // by SKIPIFPENDING
}

func (r *runs) notePush(tx *store.Tx) {
	if tx.FeatureVersion() >= features.V7 {
		r.lastPush = tx.Now()
	}
}

func (r *runs) noteSkip(tx *store.Tx) {
	if tx.FeatureVersion() >= features.V7 {
		r.skipped++
	}
}

// Flags beside scheduled.every. If there are any, a string with further fields precedes the value.
const (
	hasCron = 1 << (48 + iota)
	hasSkip
	hasRuns
	hasDue
)

func (s scheduled) encode() string {
	every, more := uint64(s.every), []byte(nil)
	if s.expression != "" {
		every, more = every|hasCron, s.cron.Append(varint.AppendBytes(varint.AppendBytes(more, s.expression), s.zone))
	}
	if s.skipIfPending {
		every, more = every|hasSkip, varint.AppendUints(more, s.pushed)
	}
	if s.runs != (runs{}) {
		every |= hasRuns
		more = varint.AppendUints(more, uint64(s.runs.lastPush), uint64(s.runs.skipped))
	}
	if s.due != 0 {
		every |= hasDue
		more = varint.AppendUints(more, uint64(s.due))
	}
	head := varint.AppendUints(make([]byte, 0, 20), every, uint64(s.postponed))
	if more != nil {
		head = varint.AppendBytes(head, more)
	}
	return string(head) + s.value
}

func parseScheduled(text string) scheduled {
	every, text := handler.MustCutUvarint(text)
	postponed, text := handler.MustCutUvarint(text)
	s := scheduled{every: int64(every % hasCron), postponed: int64(postponed), value: text, skipIfPending: every&hasSkip != 0}
	if every < hasCron {
		return s
	}
	size, text := handler.MustCutUvarint(text)
	more := varint.Reader{Rest: []byte(text[:size])}
	s.value = text[size:]
	if every&hasCron != 0 {
		s.expression, s.zone, s.cron = more.Text(), more.Text(), calendar.Read(&more)
	}
	if s.skipIfPending {
		s.pushed = more.Uint()
	}
	if every&hasRuns != 0 {
		s.runs = runs{lastPush: int64(more.Uint()), skipped: int64(more.Uint())}
	}
	if every&hasDue != 0 {
		s.due = int64(more.Uint())
	}
	return s
}

// dueIn sets the time of the next run.
func (s *scheduled) dueIn(tx *store.Tx, ms int64) {
	if hasIdentities(tx) {
		s.due = max(1, tx.Now()+ms)
	}
}

// job returns that of a run that begins now, or the zero value before feature version 9.
func (s scheduled) job(tx *store.Tx, list, id string) job {
	if s.due == 0 {
		return job{}
	}
	return newJob(list, s.lastDue(tx.FeatureVersion(), tx.Now()), xxh3.HashStringSeed(id, hashItem(s.value)))
}

// lastDue returns the last of the due times that a late run stands for. After a restore the earlier ones may have
// had their runs, and a handler that knows one of those IDs would skip the others too.
func (s scheduled) lastDue(version int, now int64) int64 {
	switch late := now - s.due; {
	case late <= 0 || !s.repeats():
		return s.due
	case s.every != 0:
		return now - late%s.every
	default:
		seconds := sort.Search(int(late/1000), func(n int) bool {
			at := s.due + int64(n)*1000
			return at+s.untilNext(version, at, 0) > now
		})
		return s.due + int64(seconds)*1000
	}
}

func (s scheduled) repeats() bool { return s.every != 0 || s.expression != "" }

// untilNext returns the ms from wall time now to the next repeat of an item that was due late ms ago.
func (s scheduled) untilNext(version int, now, late int64) int64 {
	if s.every != 0 {
		return s.every - late%s.every
	}
	zone, _ := calendar.ParseZone(s.zone) // SCHEDULE has checked it
	next := s.cron.Next
	if version >= features.V9 && s.cron.HasWildcardTime(s.expression) {
		next = s.cron.NextOnClock
	}
	return max(next(zone, now/1000)*1000-now, 1)
}

func hashItem(value string) uint64 { return xxh3.HashString(value) | 1 }

func hashReserved(text string) uint64 { return hashItem(parseItem(text).value) }

// pending reports whether an item equal to the last one is queued or reserved. bytes is the cost
// of the search that feature version 4 makes.
func (s scheduled) pending(tx *store.Tx, list string) (found bool, bytes int) {
	const itemCost = 16
	if s.pushed == 0 {
		return false, 0
	}
	if tx.FeatureVersion() >= features.V5 {
		return tx.Type(list) == store.ListType && tx.HasValue(list, s.pushed, hashItem) ||
			tx.Reserved().HasValue(itemsPrefix+list, s.pushed, hashReserved), 0
	}
	differs := func(value string) bool {
		found, bytes = hashItem(value) == s.pushed, bytes+itemCost+len(value)
		return !found
	}
	ready, _ := tx.List(list)
	ready.Range(0, ready.Len(), differs)
	if !found {
		reserved, _ := tx.Reserved().Hash(itemsPrefix + list)
		reserved.Each(func(_, text string) bool { return differs(parseItem(text).value) })
	}
	return found, bytes
}
