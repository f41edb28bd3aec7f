package changes

import (
	"encoding/binary"
	"sort"

	"coordd/store"
)

// Keys in store.Feeds, beside those of the store. They are part of the snapshot format, and
// numbers in them are 8 bytes, big-endian.
//
//	f<watch>  the floor: the history is complete after this revision
//	h<watch>  list of records, oldest first: revision, number of events, events
//	order     list of all records, oldest first: lease clock, revision, size, watch
//	bytes     the sum of the sizes in order
//
// A record without events is a gain of slots. It continues with their source and its revision.
const (
	floorPrefix   = "f"
	historyPrefix = "h"
	orderKey      = "order"
	bytesKey      = "bytes"

	recordHead     = 16
	recordOverhead = 96 // in memory, beside the record and the name of its watch
)

// maintainBudget bounds the records and watches that one entry drops because of their age.
const maintainBudget = 1000

func numbers(values ...uint64) string {
	b := make([]byte, 0, 32)
	for _, v := range values {
		b = binary.BigEndian.AppendUint64(b, v)
	}
	return string(b)
}

// numberAt returns the nth number of a value.
func numberAt(text string, n int) uint64 { return binary.BigEndian.Uint64([]byte(text[8*n : 8*n+8])) }

// history gives access to the histories of all watches of a group.
type history struct{ tx *store.Tx }

func historyOf(tx *store.Tx) history { return history{tx.On(store.Feeds)} }

func (h history) number(key string) uint64 {
	if text, ok, _ := h.tx.Get(key); ok {
		return numberAt(text, 0)
	}
	return 0
}

func (h history) floor(name string) uint64 { return h.number(floorPrefix + name) }

func (h history) list(key string) *store.List {
	l, _ := h.tx.List(key)
	return l
}

func (h history) exists(name string) bool {
	_, ok := h.tx.Watches().Score(name)
	return ok
}

// after visits the records of a watch that follow a revision, until f returns false.
func (h history) after(name string, revision uint64, f func(record string) bool) {
	records := h.list(historyPrefix + name)
	from := sort.Search(records.Len(), func(i int) bool { return numberAt(records.At(i), 0) > revision })
	records.Range(from, records.Len(), f)
}

// keep registers a watch, with the given floor if it is new, for twice the retention time.
func (h history) keep(w store.Watch, floor uint64) {
	if name := w.Name(); !h.exists(name) {
		h.restart(name, floor)
	}
	until := h.tx.LeaseTime() + 2*limitsOf(h.tx).retentionMillis()
	h.tx.AddWatch(w, float64(until))
	h.tx.SetAlarm(until)
}

// restart forgets the records of a watch. Their places in the order remain until their turn.
func (h history) restart(name string, floor uint64) {
	h.tx.Delete(historyPrefix + name)
	h.tx.Set(floorPrefix+name, numbers(floor))
}

func (h history) drop(name string) {
	w, _ := store.ParseWatch(name)
	h.tx.RemoveWatch(w)
	h.tx.Delete(historyPrefix + name)
	h.tx.Delete(floorPrefix + name)
}

// add appends a record to a watch, and drops the oldest of any watch to stay within the size limit.
func (h history) add(name, record string, limits Limits) {
	revision, size := numberAt(record, 0), uint64(len(record)+len(name)+recordOverhead)
	if size > uint64(limits.MaxBytes) {
		h.restart(name, revision)
		return
	}
	records, _ := h.tx.MakeList(historyPrefix + name)
	records.PushBack(record)
	order, _ := h.tx.MakeList(orderKey)
	if order.PushBack(numbers(uint64(h.tx.LeaseTime()), revision, size) + name); order.Len() == 1 {
		h.tx.SetAlarm(h.tx.LeaseTime() + limits.retentionMillis())
	}
	bytes := h.number(bytesKey) + size
	// A backlog after the limit was lowered is left to maintain.
	for freed := uint64(0); bytes > uint64(limits.MaxBytes) && freed < size; {
		n := h.dropOldest()
		bytes, freed = bytes-n, freed+n
	}
	h.tx.Set(bytesKey, numbers(bytes))
}

// dropOldest removes the first record in the order and returns its size.
func (h history) dropOldest() (size uint64) {
	order, _ := h.tx.MakeList(orderKey)
	place, _ := order.PopFront()
	revision, name := numberAt(place, 1), place[24:]
	if records := h.list(historyPrefix + name); records.Len() > 0 && numberAt(records.At(0), 0) == revision {
		records, _ = h.tx.MakeList(historyPrefix + name)
		records.PopFront()
		h.tx.Set(floorPrefix+name, numbers(revision))
	}
	return numberAt(place, 2)
}

// maintain drops records and watches that are too old, and records above a lowered size limit.
func maintain(tx *store.Tx) {
	h := historyOf(tx)
	if h.tx.Len() == 0 || h.tx.AlarmPending() {
		return
	}
	limits, now, budget := limitsOf(tx), tx.LeaseTime(), maintainBudget
	// again sets the alarm, at most once a second unless there is a backlog.
	again := func(due int64) {
		if due <= now {
			h.tx.SetAlarm(now + 1)
		} else {
			h.tx.SetAlarm(max(due, now+1000))
		}
	}
	bytes := h.number(bytesKey)
	for ; h.list(orderKey).Len() > 0; budget-- {
		due := int64(numberAt(h.list(orderKey).At(0), 0)) + limits.retentionMillis()
		if bytes > uint64(limits.MaxBytes) {
			due = now
		}
		if due > now || budget <= 0 {
			again(due)
			break
		}
		bytes -= h.dropOldest()
	}
	if h.tx.Delete(bytesKey); bytes > 0 {
		h.tx.Set(bytesKey, numbers(bytes))
	}
	for ; tx.Watches().Len() > 0; budget-- {
		name, due := tx.Watches().At(0)
		if int64(due) > now || budget <= 0 {
			again(int64(due))
			break
		}
		h.drop(name)
	}
	tx.Done()
}
