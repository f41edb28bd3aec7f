package queue

import (
	"strconv"
	"strings"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/glob"
	"coordd/commands/internal/coordination/calendar"
	"coordd/commands/internal/coordination/listing"
	"coordd/commands/internal/handler"
	"coordd/internal/features"
	"coordd/internal/hiddenkey"
	"coordd/resp"
	"coordd/store"
)

// A list's scheduled items are a hash in the companion database, by ID. Each is due at the deadline of
// its field. One entry pushes the item and removes or advances that deadline, so it is pushed once.
const schedulePrefix = hiddenkey.SchedulePrefix

const (
	// maxScheduleMillis is a century. It prevents overflows, and catches a time in micro- or nanoseconds.
	maxScheduleMillis = 100 * 366 * 24 * 3600 * 1000
	// maxRepeatedBytes bounds how far repeats can overshoot maxmemory before they are paused.
	maxRepeatedBytes = 1 << 20

	// An item that cannot be pushed is retried after an eighth of its lateness, within these bounds (ms).
	minRetry, maxRetry = 1000, 60_000
	// searchedPerMilli limits the bytes that SKIPIFPENDING searches for one entry.
	searchedPerMilli = 32 << 10

	// generatedIDs is above counters and Unix times in milliseconds, and Lua still prints it exactly.
	generatedIDs = 90_000_000_000_000
)

func schedule(tx *store.Tx, args []string) resp.Reply {
	list, v4 := args[1], tx.FeatureVersion() >= features.V4
	o, refusal := parseSchedule(tx, args)
	if refusal.IsError() {
		return refusal
	}
	if _, err := tx.List(list); err != nil {
		return errs.FromStore(err)
	}
	register(tx, list)
	items, _ := tx.Reserved().MakeHash(schedulePrefix + list)
	for taken := o.id == ""; taken; _, taken = items.Get(o.id) { // a client may have chosen a number
		id := tx.NextToken()
		if v4 {
			id += generatedIDs
		}
		o.id = strconv.FormatUint(id, 10)
	}
	if text, exists := items.Get(o.id); exists && o.repeats() {
		old, due := parseScheduled(text), items.MemberExpiry(o.id)
		if v4 && old.repeats() {
			o.succeed(old, due.Clock, tx.WallTime(due)-tx.Now())
		}
		o.runs = old.runs
		if o.declares(old) {
			return resp.Bulk(o.id)
		}
	}
	o.dueIn(tx, o.delay)
	items.Put(o.id, o.encode())
	core.Notify(tx, core.ListEvents, "schedule", list)
	if o.delay > 0 {
		items.SetMemberExpiry(o.id, tx.ExpiryIn(o.clock, o.delay))
	} else {
		o.push(tx, list, o.id, o.clock, -o.delay)
	}
	return resp.Bulk(o.id)
}

// declares reports whether o repeats the declaration of an entry. DELAY and AT do not count.
func (o *scheduling) declares(old scheduled) bool {
	old.postponed, old.pushed, old.due = o.postponed, o.pushed, o.due
	return old == o.scheduled
}

// succeed adjusts the declaration of a repeating entry that replaces another, whose deadline is
// left ms away. The change must neither add a run nor lose one that is overdue.
func (o *scheduling) succeed(old scheduled, clock store.Clock, left int64) {
	left -= old.postponed
	if o.skipIfPending {
		o.pushed = old.pushed
	}
	switch {
	case o.every != 0 && o.every == old.every && o.value == old.value:
		o.clock, o.delay = clock, left
	case o.every == 0 && left <= 0:
		o.delay = left
	case o.clock == store.PacedLogClock:
		o.delay = max(o.delay, min(left, o.every))
	case o.delay <= 0 && left > 0:
		o.delay = o.untilNext(o.version, 0, -o.delay)
	}
}

// PushScheduled is the function for store.Store.OnScheduled.
func PushScheduled(hidden *store.Tx, key, id string) (bytes int) {
	items, _ := hidden.Hash(key)
	text, _ := items.Get(id)
	s, due := parseScheduled(text), items.MemberExpiry(id)
	return len(id) + len(text) + s.push(hidden.Visible(), key[len(schedulePrefix):], id, due.Clock, hidden.Now()-hidden.WallTime(due)+s.postponed)
}

// RepeatPostponed is the effect of a repeating item that is due while repeats are paused.
type RepeatPostponed struct {
	List   string // shortened
	Length int
	First  bool // this is no retry
}

// push delivers a stored item that was due late ms ago. If it repeats, the periods since are skipped.
// It is postponed while the key has another type, or while repeats are paused.
func (s scheduled) push(tx *store.Tx, list, id string, clock store.Clock, late int64) (searched int) {
	items, _ := tx.Reserved().MakeHash(schedulePrefix + list)
	var wait int64
	pending, searched := s.pending(tx, list)
	next := s
	next.postponed = 0
	if s.due == 0 {
		next.dueIn(tx, -late)
	}
	switch ready, err := tx.List(list); {
	case pending: // a short period must not keep the group searching a long queue
		next.runs.noteSkip(tx)
		rest := int64(searched / searchedPerMilli)
		wait = rest + s.untilNext(tx.FeatureVersion(), tx.Now()+rest, late+rest)
		next.dueIn(tx, wait)
	case s.repeats() && core.IsGroupFull(tx):
		tx.Emit(RepeatPostponed{strings.Clone(list[:min(len(list), 128)]), ready.Len(), s.postponed == 0})
		fallthrough
	case err != nil:
		wait = min(max(late/8, minRetry), maxRetry)
		next.postponed = late + wait
	default:
		l, _ := tx.MakeList(list)
		pushJob(tx, l, next.job(tx, list, id), s.value)
		core.Notify(tx, core.ListEvents, "lpush", list)
		if !s.repeats() {
			items.Remove(id)
			return searched
		}
		next.runs.notePush(tx)
		if s.skipIfPending {
			next.pushed = hashItem(s.value)
		}
		wait = s.untilNext(tx.FeatureVersion(), tx.Now(), late)
		next.dueIn(tx, wait)
	}
	if next != s {
		items.Put(id, next.encode())
	}
	items.SetMemberExpiry(id, tx.ExpiryIn(clock, wait))
	return searched
}

func unschedule(tx *store.Tx, args []string) resp.Reply {
	if _, exists := scheduledIn(tx, args[1]).Get(args[2]); !exists {
		return resp.Int(0)
	}
	items, _ := tx.Reserved().MakeHash(schedulePrefix + args[1])
	items.Remove(args[2])
	core.Notify(tx, core.ListEvents, "unschedule", args[1])
	return resp.Int(1)
}

// scheduledIn returns a list's scheduled items for reading, or nil.
func scheduledIn(tx *store.Tx, list string) *store.Hash {
	items, _ := tx.Reserved().Hash(schedulePrefix + list)
	return items
}

// scheduleScan lists a queue's scheduled items. MATCH applies to the ID.
func scheduleScan(tx *store.Tx, args []string) resp.Reply {
	options, withDue := listing.CutOption(tx, args[1:], "withdue", 1)
	var sorted []string
	if tx.FeatureVersion() >= features.V5 {
		options, sorted = listing.CutOption(tx, options, "sorted", 1)
	}
	options, full := listing.CutFull(tx, options)
	o, refusal := listing.Parse(options)
	if refusal.IsError() {
		return refusal
	}
	items, ids := scheduledIn(tx, args[1]), glob.NewMatcher(tx, o.Pattern)
	found := handler.NewReply(tx, resp.ArrayKind, 0)
	visit := func(id, text string) {
		if s := parseScheduled(text); ids.Fits(id) {
			deadline := tx.WallTime(items.MemberExpiry(id))
			fields := []resp.Reply{
				resp.Bulk("id"), resp.Bulk(id),
				resp.Bulk("item"), resp.Bulk(s.value),
				resp.Bulk("every"), resp.Int(s.every),
				resp.Bulk("ttl"), resp.Int(max(0, deadline-tx.Now())),
			}
			if s.expression != "" {
				fields = append(fields, resp.Bulk("cron"), resp.Bulk(s.expression), resp.Bulk("tz"), resp.Bulk(calendar.ZoneName(s.zone)))
			}
			if s.skipIfPending {
				fields = append(fields, resp.Bulk("skip-if-pending"), resp.Int(1))
			}
			if withDue != nil || sorted != nil || full {
				due := deadline - s.postponed
				fields = append(fields, resp.Bulk("due"), resp.Int(due), resp.Bulk("late"), resp.Int(max(0, tx.Now()-due)))
			}
			if full {
				fields = append(fields, resp.Bulk("last-push"), resp.Int(s.runs.lastPush), resp.Bulk("skipped"), resp.Int(s.runs.skipped))
			}
			found.Add(resp.Map(fields...))
		}
	}
	var next uint64
	if sorted != nil {
		next = scanByDeadline(tx, args[1], o, visit)
	} else {
		next = handler.ScanPage(tx, o, items.Scan, visit)
	}
	return ids.Reply(handler.ScanReply(next, found.Reply().Elems))
}

// scanByDeadline visits a page whose cursor is the number of earlier items.
func scanByDeadline(tx *store.Tx, list string, o handler.ScanOptions, visit func(id, text string)) (next uint64) {
	items, rank := scheduledIn(tx, list), uint64(0)
	tx.Reserved().EachScheduled(schedulePrefix+list, func(id string) bool {
		switch {
		case rank < o.Cursor:
		case rank-o.Cursor == uint64(o.Count):
			next = rank
		default:
			text, _ := items.Get(id)
			visit(id, text)
		}
		rank++
		return next == 0
	})
	return next
}

// ScheduledLists returns the lists of a database that have scheduled items.
func ScheduledLists(tx *store.Tx) (lists []string) {
	tx.Reserved().Each(func(key string, _ store.Type) bool {
		if list, ok := strings.CutPrefix(key, schedulePrefix); ok {
			lists = append(lists, list)
		}
		return true
	})
	return lists
}

// pauseRepeats is logged by the leader. Repeating items add data without any client's write, and apply
// cannot see a shortage.
func pauseRepeats(tx *store.Tx, args []string) resp.Reply {
	core.SetGroupFull(tx, args[1] == "true")
	return resp.OK
}
