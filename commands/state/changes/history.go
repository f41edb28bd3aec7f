package changes

import (
	"encoding/binary"
	"sort"

	"coordd/internal/features"
	"coordd/store"
)

// Keys in store.Feeds, beside those of the store. They are part of the snapshot format, and
// numbers in them are 8 bytes, big-endian.
//
//	f<watch>  the summary; up to feature version 2 only its floor
//	h<watch>  list of records, oldest first: revision, number of events, lease clock, events
//	t<watch>  hash of transaction to the revision of its first record
//	oldest    sorted set of the watches that have records, by the time of their first
//	bytes     the size of all records
//	outbox    list of the pinned watches in released slots: name and summary of each
//
// A record without events is a gain of slots. It continues with their source and its revision.
// From feature version 9 a Tag may precede the events. Its length is in the upper half of their number.
const (
	floorPrefix   = "f"
	historyPrefix = store.HistoryPrefix
	partsPrefix   = "t"
	oldestKey     = "oldest"
	bytesKey      = "bytes"
	outboxKey     = "outbox"

	recordHead     = 24
	recordOverhead = 32 // in memory
)

// The positions of the numbers in a record.
const (
	revisionField = iota
	countField
	timeField
	sourceField
	sourceRevisionField
)

func sizeOf(record string) int64 { return int64(len(record) + recordOverhead) }

// shifted returns a record with its time moved by ms.
func shifted(record string, ms int64) string {
	return record[:8*timeField] + numbers(numberAt(record, timeField)+uint64(ms)) + record[recordHead:]
}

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

// summary describes the records of a watch, so that a slot move need not visit them.
type summary struct {
	floor  uint64 // the history is complete after this revision
	offset int64  // turns the times in records into this group's lease clock
	size   int64
}

func (s summary) encode() string { return numbers(s.floor, uint64(s.offset), uint64(s.size)) }

func parseSummary(text string) summary {
	return summary{numberAt(text, 0), int64(numberAt(text, 1)), int64(numberAt(text, 2))}
}

func (h history) hasSummaries() bool { return h.tx.FeatureVersion() >= features.V3 }

// summary returns the zero value at feature version 2.
func (h history) summary(name string) summary {
	if !h.hasSummaries() {
		return summary{}
	}
	if text, _, _ := h.tx.Get(floorPrefix + name); len(text) > 8 {
		return parseSummary(text)
	}
	return summary{floor: h.floor(name), size: h.measure(name)}
}

func (h history) setSummary(name string, s summary) {
	if !h.hasSummaries() {
		h.tx.Set(floorPrefix+name, numbers(s.floor))
	} else {
		h.tx.Set(floorPrefix+name, s.encode())
	}
}

// measure adds up the sizes of a watch's records.
func (h history) measure(name string) (size int64) {
	h.after(name, 0, func(record string) bool {
		size += sizeOf(record)
		return true
	})
	return size
}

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
	from := sort.Search(records.Len(), func(i int) bool { return numberAt(records.At(i), revisionField) > revision })
	records.Range(from, records.Len(), f)
}

// keep registers a watch, with the given floor if it is new, for twice the retention time.
func (h history) keep(w store.Watch, floor uint64) {
	if name := w.Name(); !h.exists(name) {
		h.restart(name, floor)
	}
	h.renew(w)
}

func (h history) renew(w store.Watch) {
	until := h.tx.Clocks().LeaseTime() + 2*limitsOf(h.tx).retentionMillis()
	h.tx.AddWatch(w, float64(until))
	h.tx.Alarm().Set(until)
}

// restart forgets the records of a watch.
func (h history) restart(name string, floor uint64) {
	if h.list(historyPrefix+name).Len() > 0 {
		h.setBytes(h.bytes() - h.measure(name))
		h.tx.Delete(historyPrefix + name)
		h.tx.Delete(partsPrefix + name)
		h.fileOldest(name, nil, 0)
	}
	h.setSummary(name, summary{floor: floor})
}

func (h history) drop(name string) {
	w, _ := store.ParseWatch(name)
	h.tx.RemoveWatch(w)
	h.restart(name, 0)
	h.tx.Delete(floorPrefix + name)
}

func (h history) bytes() int64 { return int64(h.number(bytesKey)) }

func (h history) setBytes(n int64) {
	if n == 0 {
		h.tx.Delete(bytesKey)
	} else {
		h.tx.Set(bytesKey, numbers(uint64(n)))
	}
}

// fileOldest follows a change of a watch's first record.
func (h history) fileOldest(name string, records *store.List, offset int64) {
	if oldest, _ := h.tx.MakeZSet(oldestKey); records.Len() == 0 {
		oldest.Remove(name)
	} else {
		oldest.Put(name, float64(int64(numberAt(records.At(0), timeField))+offset))
	}
}

// oldest returns the watch and time of the oldest record, if there is any.
func (h history) oldest() (name string, at int64, ok bool) {
	oldest, _ := h.tx.ZSet(oldestKey)
	if oldest.Len() == 0 {
		return "", 0, false
	}
	name, score := oldest.At(0)
	return name, int64(score), true
}

// add appends a record to a watch, and drops the oldest of any watch to stay within the size limit.
func (h history) add(name, record string, limits Limits) {
	size := sizeOf(record)
	if size > limits.MaxBytes {
		h.restart(name, numberAt(record, revisionField))
		return
	}
	s, stored := h.summary(name), record
	s.size += size
	if h.hasSummaries() {
		h.setSummary(name, s)
	}
	if s.offset != 0 {
		stored = shifted(record, -s.offset)
	}
	records, _ := h.tx.MakeList(historyPrefix + name)
	records.PushBack(stored)
	h.indexPart(name, record)
	if records.Len() == 1 {
		h.fileOldest(name, records, s.offset)
		h.tx.Alarm().Set(max(int64(numberAt(record, timeField))+limits.retentionMillis(), h.tx.Clocks().LeaseTime()+1))
	}
	// A backlog after the limit was lowered is left to maintain.
	before := h.bytes()
	bytes := before + size
	for bytes > max(limits.MaxBytes, before) {
		bytes -= h.dropOldest()
	}
	h.setBytes(bytes)
}

// dropOldest removes the oldest record and returns its size.
func (h history) dropOldest() (size int64) {
	name, _, _ := h.oldest()
	s := h.summary(name)
	records, _ := h.tx.MakeList(historyPrefix + name)
	record, _ := records.PopFront()
	h.unindexPart(name, record)
	h.fileOldest(name, records, s.offset)
	h.setSummary(name, summary{numberAt(record, revisionField), s.offset, s.size - sizeOf(record)})
	return sizeOf(record)
}

// maintain drops records and watches that are too old, and records above a lowered size limit.
func maintain(tx *store.Tx) {
	h := historyOf(tx)
	if h.tx.Len() == 0 || h.tx.Alarm().Pending() {
		return
	}
	limits, now, budget := limitsOf(tx), tx.Clocks().LeaseTime(), maintainBudget
	// again sets the alarm, at most once a second unless there is a backlog.
	again := func(due int64) {
		if due <= now {
			h.tx.Alarm().Set(now + 1)
		} else {
			h.tx.Alarm().Set(max(due, now+1000))
		}
	}
	bytes := h.bytes()
	for _, at, ok := h.oldest(); ok; _, at, ok = h.oldest() {
		due := at + limits.retentionMillis()
		if bytes > limits.MaxBytes {
			due = now
		}
		budget--
		if due > now || budget < 0 {
			again(due)
			break
		}
		bytes -= h.dropOldest()
	}
	h.setBytes(bytes)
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
