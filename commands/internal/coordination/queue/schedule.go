package queue

import (
	"encoding/binary"
	"strconv"
	"strings"

	"coordd/commands/internal/coordination/listing"
	"coordd/commands/internal/core"
	"coordd/commands/internal/errs"
	"coordd/commands/internal/glob"
	"coordd/commands/internal/handler"
	"coordd/resp"
	"coordd/store"
)

// A list's scheduled items are a hash in the companion database, by ID. Each is due at the deadline of
// its field. One entry pushes the item and removes or advances that deadline, so it is pushed once.
const schedulePrefix = store.SchedulePrefix

const (
	// maxScheduleMillis is a century. It prevents overflows, and catches a time in micro- or nanoseconds.
	maxScheduleMillis = 100 * 366 * 24 * 3600 * 1000
	// maxRepeatedBytes bounds how far repeats can overshoot maxmemory before they are paused.
	maxRepeatedBytes = 1 << 20

	// An item that cannot be pushed is retried after an eighth of its lateness, within these bounds (ms).
	minRetry, maxRetry = 1000, 60_000
)

// scheduled is a stored item. Its encoding is part of the snapshot format.
type scheduled struct {
	every     int64 // ms; 0 if it does not repeat
	postponed int64 // ms by which its deadline is after the time when it was due
	value     string
}

func (s scheduled) encode() string {
	head := make([]byte, 0, 2*binary.MaxVarintLen64)
	return string(binary.AppendUvarint(binary.AppendUvarint(head, uint64(s.every)), uint64(s.postponed))) + s.value
}

func parseScheduled(text string) scheduled {
	every, text := handler.MustCutUvarint(text)
	postponed, text := handler.MustCutUvarint(text)
	return scheduled{int64(every), int64(postponed), text}
}

// scheduling holds the options of SCHEDULE.
type scheduling struct {
	timed bool // DELAY or AT was given
	clock store.Clock
	delay int64 // ms; negative if AT is in the past
	every int64
	id    string
}

// parseSchedule reads the options at wall time now (ms).
func parseSchedule(options []string, now int64) (o scheduling, refusal resp.Reply) {
	for ; len(options) > 0; options = options[2:] {
		if len(options) == 1 {
			return o, errs.Option("SCHEDULE", options[0])
		}
		n, ok := handler.ParseInt(options[1])
		switch name := options[0]; {
		case handler.IsKeyword(name, "DELAY") && !o.timed:
			if o.timed, o.clock, o.delay = true, store.PacedLogClock, n; !ok || n < 0 || n > maxScheduleMillis {
				return o, errScheduleDelay
			}
		case handler.IsKeyword(name, "AT") && !o.timed:
			if o.timed, o.clock, o.delay = true, store.PacedWallClock, n-now; !ok || n < 0 || n-now > maxScheduleMillis {
				return o, errScheduleAt
			}
		case handler.IsKeyword(name, "DELAY"), handler.IsKeyword(name, "AT"):
			return o, errScheduleTime
		case handler.IsKeyword(name, "EVERY") && o.every == 0:
			if o.every = n; !ok || n <= 0 || n > maxScheduleMillis {
				return o, errScheduleEvery
			}
		case handler.IsKeyword(name, "ID") && o.id == "":
			if o.id = options[1]; o.id == "" {
				return o, errScheduleID
			}
		default:
			return o, errs.Option("SCHEDULE", name)
		}
	}
	if !o.timed {
		return o, errScheduleTime
	}
	return o, resp.Reply{}
}

func schedule(tx *store.Tx, args []string) resp.Reply {
	list, value := args[1], args[2]
	o, refusal := parseSchedule(args[3:], tx.Now())
	if refusal.IsError() {
		return refusal
	}
	if o.every != 0 && len(value) > maxRepeatedBytes {
		return errRepeatedSize
	}
	if _, err := tx.List(list); err != nil {
		return errs.FromStore(err)
	}
	register(tx, list)
	items, _ := tx.Reserved().MakeHash(schedulePrefix + list)
	for taken := o.id == ""; taken; _, taken = items.Get(o.id) { // a client may have chosen a number
		o.id = strconv.FormatUint(tx.NextToken(), 10)
	}
	if text, exists := items.Get(o.id); exists && o.every != 0 {
		if old := parseScheduled(text); old.every == o.every && old.value == value {
			return resp.Bulk(o.id)
		}
	}
	s := scheduled{every: o.every, value: value}
	items.Put(o.id, s.encode())
	core.Notify(tx, core.ListEvents, "schedule", list)
	if o.delay > 0 {
		items.SetMemberExpiry(o.id, tx.ExpiryIn(o.clock, o.delay))
	} else {
		s.push(tx, list, o.id, o.clock, -o.delay)
	}
	return resp.Bulk(o.id)
}

// PushScheduled is the function for store.Store.OnScheduled.
func PushScheduled(hidden *store.Tx, key, id string) (bytes int) {
	items, _ := hidden.Hash(key)
	text, _ := items.Get(id)
	s, due := parseScheduled(text), items.MemberExpiry(id)
	s.push(hidden.Visible(), key[len(schedulePrefix):], id, due.Clock, hidden.Now()-hidden.WallTime(due)+s.postponed)
	return len(id) + len(text)
}

// push delivers a stored item that was due late ms ago. If it repeats, the periods since are skipped.
// It is postponed while the key has another type, or while repeats are paused.
func (s scheduled) push(tx *store.Tx, list, id string, clock store.Clock, late int64) {
	items, _ := tx.Reserved().MakeHash(schedulePrefix + list)
	var wait, postponed int64
	if _, err := tx.List(list); err != nil || s.every != 0 && RepeatsPaused(tx) {
		wait = min(max(late/8, minRetry), maxRetry)
		postponed = late + wait
	} else {
		l, _ := tx.MakeList(list)
		l.PushFront(s.value)
		core.Notify(tx, core.ListEvents, "lpush", list)
		if s.every == 0 {
			items.Remove(id)
			return
		}
		wait = s.every - late%s.every
	}
	if postponed != s.postponed {
		s.postponed = postponed
		items.Put(id, s.encode())
	}
	items.SetMemberExpiry(id, tx.ExpiryIn(clock, wait))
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
	o, refusal := listing.Parse(args[1:])
	if refusal.IsError() {
		return refusal
	}
	items, ids := scheduledIn(tx, args[1]), glob.NewMatcher(tx, o.Pattern)
	found := handler.NewReply(tx, resp.ArrayKind, 0)
	next := handler.ScanPage(tx, o, items.Scan, func(id, text string) {
		if s := parseScheduled(text); ids.Fits(id) {
			found.Add(resp.Map(
				resp.Bulk("id"), resp.Bulk(id),
				resp.Bulk("item"), resp.Bulk(s.value),
				resp.Bulk("every"), resp.Int(s.every),
				resp.Bulk("ttl"), resp.Int(max(0, tx.WallTime(items.MemberExpiry(id))-tx.Now())),
			))
		}
	})
	return ids.Reply(handler.ScanReply(next, found.Reply().Elems))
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

// PauseRepeatsName is the internal command "coordd.pause-repeats true|false". Repeating items add data
// without any client's write, and apply cannot see a shortage. So the leader logs it.
const PauseRepeatsName = "coordd.pause-repeats"

// pausedKey exists in store.System while repeats are paused.
const pausedKey = "repeats paused"

func pauseRepeats(tx *store.Tx, args []string) resp.Reply {
	if args[1] == "true" {
		tx.On(store.System).Set(pausedKey, "")
	} else {
		tx.On(store.System).Delete(pausedKey)
	}
	return resp.OK
}

// RepeatsPaused reports the state that PauseRepeatsName has set.
func RepeatsPaused(tx *store.Tx) bool { return tx.On(store.System).Type(pausedKey) != store.NoneType }
