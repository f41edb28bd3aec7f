// Package records keeps a short history for a name, such as the failures of a queue's items.
//
// A log is hidden state like reservations. It outlives the name's key, needs no further key permission, and is
// flushed, moved and backed up with its slot. Its owner limits its length and age, and deletes it. It counts
// as data, and shrinks while its group is out of memory. It requires feature version 7.
package records

import (
	"unicode/utf8"

	"coordd/commands/core"
	"coordd/commands/internal/handler"
	"coordd/internal/hiddenkey"
	"coordd/internal/varint"
	"coordd/store"
)

// MaxReason is the length in bytes to which a reason is cut.
const MaxReason = 512

// Record is one event. Its encoding is part of the snapshot format.
type Record struct {
	Time   int64 // Unix ms
	Reason string
	Data   string // encoded by the log's owner
}

// Encode is for a record that is kept outside a Log.
func (r Record) Encode() string {
	head := varint.AppendUints(nil, uint64(r.Time))
	return string(varint.AppendBytes(head, Cut(r.Reason, MaxReason))) + r.Data
}

// Parse is the inverse of Encode.
func Parse(text string) Record {
	time, text := handler.MustCutUvarint(text)
	size, text := handler.MustCutUvarint(text)
	return Record{Time: int64(time), Reason: text[:size], Data: text[size:]}
}

// Cut returns at most n bytes of text, without splitting a UTF-8 character.
func Cut(text string, n int) string {
	if len(text) <= n {
		return text
	}
	end := n
	for end > n-utf8.UTFMax+1 && !utf8.RuneStart(text[end]) {
		end--
	}
	return text[:end]
}

// Affordable returns how many records take about an eighth of request-max-memory, which follows maxmemory.
func Affordable(tx *store.Tx) int {
	const recordBytes = 1 << 10
	return core.LimitsOf(tx).Budget / 8 / recordBytes
}

// LimitNow lowers a limit on records to less than their present count while memory or disk space is short.
func LimitNow(tx *store.Tx, limit, count int) int {
	if core.IsGroupFull(tx) || core.ShortageOf(tx) != 0 {
		return min(limit, count-1)
	}
	return limit
}

// Log has the records of one name. The newest is at position 0.
type Log struct {
	hidden *store.Tx
	key    string
}

// Of returns the log of a name in a client's database.
func Of(tx *store.Tx, name string) Log { return Log{tx.Reserved(), hiddenkey.RecordsPrefix + name} }

// OfElements returns a second log, about the elements of a list. A dead-letter list can have both.
func OfElements(tx *store.Tx, list string) Log {
	return Log{tx.Reserved(), hiddenkey.DeadPrefix + list}
}

func (l Log) read() *store.List {
	list, _ := l.hidden.List(l.key)
	return list
}

func (l Log) open() *store.List {
	list, _ := l.hidden.MakeList(l.key)
	return list
}

// Len returns the number of records.
func (l Log) Len() int { return l.read().Len() }

// At returns the record at a position below Len.
func (l Log) At(i int) Record { return Parse(l.read().At(i)) }

// Add appends a record, and drops the oldest beyond a limit. It never fails: in a shortage the log gets shorter instead.
func (l Log) Add(r Record, limit int) {
	limit = LimitNow(l.hidden, limit, l.Len())
	if limit > 0 {
		l.open().PushFront(r.Encode())
	}
	l.Trim(limit, 0)
}

// Trim drops the oldest records beyond a limit, and those from before a time.
func (l Log) Trim(limit int, before int64) {
	for n := l.Len(); n > 0 && (n > limit || l.At(n-1).Time < before); n-- {
		l.open().PopBack()
	}
}

// Remove drops the record at a position.
func (l Log) Remove(i int) { l.open().Remove(i) }

// Delete drops all records.
func (l Log) Delete() { l.hidden.Delete(l.key) }
