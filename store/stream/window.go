package stream

import (
	"cmp"
	"strings"

	"coordd/store/internal/cow"
	"coordd/store/internal/seq"
)

// IdempotencyLimits say how long a stream remembers the messages of idempotent producers.
type IdempotencyLimits struct {
	Seconds     int64 // the age of a message, in log time
	PerProducer int64 // messages; beyond that a producer's oldest is forgotten
}

// Idempotency describes a stream's deduplication state.
type Idempotency struct {
	IdempotencyLimits
	Producers, Messages int64 // producers and messages that are remembered now
	Added, Duplicates   int64 // messages since the stream was created
}

// MessageKey identifies a message of an idempotent producer.
type MessageKey struct{ Producer, Name string }

// Message records the entry that a producer's message became. It is immutable, so copies of
// a stream share it.
type Message struct {
	MessageKey
	serial   int64 // position among all messages of the stream
	Deadline int64 // log time; never before that of a lower serial
	entry    ID
}

// Window holds the recent messages of a stream in three orders. Expired messages
// stay until a later write removes them, so readers check the deadline.
type Window struct {
	limits            IdempotencyLimits
	added, duplicates int64

	byAge, byProducer, byKey seq.Seq[*Message]
	textBytes                int
}

func olderMessage(a, b *Message) bool { return a.serial < b.serial }

func producerOrder(a, b *Message) bool {
	return cmp.Or(strings.Compare(a.Producer, b.Producer), cmp.Compare(a.serial, b.serial)) < 0
}

func keyOrder(a, b *Message) bool {
	return cmp.Or(strings.Compare(a.Producer, b.Producer), strings.Compare(a.Name, b.Name)) < 0
}

// placeOf returns where m is, or belongs, in q.
func placeOf(q *seq.Seq[*Message], m *Message, before func(a, b *Message) bool) seq.Cursor {
	return seq.Search(q, func(at *Message) bool { return before(at, m) })
}

// Clone copies a window, which may be nil, on write.
func (w *Window) Clone() *Window {
	if w == nil {
		return nil
	}
	c := *w
	c.byAge, c.byProducer, c.byKey = seq.Clone(&w.byAge), seq.Clone(&w.byProducer), seq.Clone(&w.byKey)
	return &c
}

// find returns the message with a key, expired or not, or nil.
func (w *Window) find(key MessageKey) *Message {
	i := seq.Index(&w.byKey, placeOf(&w.byKey, &Message{MessageKey: key}, keyOrder))
	if i == seq.Len(&w.byKey) || seq.At(&w.byKey, i).MessageKey != key {
		return nil
	}
	return seq.At(&w.byKey, i)
}

func (w *Window) insert(m *Message) {
	seq.Insert(&w.byAge, placeOf(&w.byAge, m, olderMessage), m)
	seq.Insert(&w.byProducer, placeOf(&w.byProducer, m, producerOrder), m)
	seq.Insert(&w.byKey, placeOf(&w.byKey, m, keyOrder), m)
	w.textBytes += cow.TextBytes(len(m.Producer)) + cow.TextBytes(len(m.Name))
}

func (w *Window) remove(m *Message) {
	seq.Remove(&w.byAge, placeOf(&w.byAge, m, olderMessage))
	seq.Remove(&w.byProducer, placeOf(&w.byProducer, m, producerOrder))
	seq.Remove(&w.byKey, placeOf(&w.byKey, m, keyOrder))
	w.textBytes -= cow.TextBytes(len(m.Producer)) + cow.TextBytes(len(m.Name))
}

// DefaultIdempotencyLimits returns Redis's defaults.
func DefaultIdempotencyLimits() IdempotencyLimits {
	return IdempotencyLimits{Seconds: 100, PerProducer: 100}
}

// NewWindow makes a window without messages.
func NewWindow(l IdempotencyLimits) *Window { return &Window{limits: l} }

// Size returns the number of messages, expired or not, and the memory of their text.
func (w *Window) Size() (messages, textBytes int) { return seq.Len(&w.byAge), w.textBytes }

// SetLimits sets the limits that are not 0. If that changes one, all messages are forgotten.
func (w *Window) SetLimits(l IdempotencyLimits) {
	l = IdempotencyLimits{cmp.Or(l.Seconds, w.limits.Seconds), cmp.Or(l.PerProducer, w.limits.PerProducer)}
	if l != w.limits {
		*w = Window{limits: l, added: w.added, duplicates: w.duplicates}
	}
}

// Remembered returns the entry that a message became, unless the message has expired by a log time.
func (w *Window) Remembered(now int64, key MessageKey) (entry ID, ok bool) {
	m := w.find(key)
	if m == nil || m.Deadline <= now {
		return entry, false
	}
	return m.entry, true
}

// CountDuplicate records that a remembered message came again.
func (w *Window) CountDuplicate() { w.duplicates++ }

// Forget removes a message, expired or not, and reports whether the window had it.
func (w *Window) Forget(key MessageKey) bool {
	m := w.find(key)
	if m != nil {
		w.remove(m)
	}
	return m != nil
}

// ForgetExpired frees a bounded number of the messages that have expired by a log time.
func (w *Window) ForgetExpired(now int64) {
	const most = 128
	for n := 0; n < most && seq.Len(&w.byAge) > 0 && seq.At(&w.byAge, 0).Deadline <= now; n++ {
		w.remove(seq.At(&w.byAge, 0))
	}
}

// Remember records the entry that a message became at a log time.
func (w *Window) Remember(now int64, key MessageKey, entry ID) {
	w.Forget(key) // an expired one
	w.added++
	m := &Message{
		MessageKey: MessageKey{strings.Clone(key.Producer), strings.Clone(key.Name)},
		serial:     w.added, Deadline: now + 1000*w.limits.Seconds, entry: entry,
	}
	if seq.Len(&w.byAge) > 0 { // after a slot move, the deadlines so far come from another group's clock
		m.Deadline = max(m.Deadline, seq.At(&w.byAge, seq.Len(&w.byAge)-1).Deadline)
	}
	w.insert(m)

	q := &w.byProducer
	oldest := seq.Index(q, seq.Search(q, func(at *Message) bool { return at.Producer < m.Producer }))
	if newest := seq.Index(q, placeOf(q, m, producerOrder)); int64(newest-oldest) >= w.limits.PerProducer {
		w.remove(seq.At(q, oldest))
	}
}

// State returns the deduplication state at a log time.
func (w *Window) State(now int64) Idempotency {
	state := Idempotency{IdempotencyLimits: w.limits, Added: w.added, Duplicates: w.duplicates}
	var previous *Message
	seq.Each(&w.byProducer, 0, seq.Len(&w.byProducer), func(m *Message) bool {
		if m.Deadline > now {
			if previous == nil || previous.Producer != m.Producer {
				state.Producers++
			}
			state.Messages++
			previous = m
		}
		return true
	})
	return state
}
