package store

import (
	"bytes"
	"errors"

	"coordd/internal/slots"
	"coordd/store/internal/trie"
)

// A chunk is a sequence of operations on staged data, with the primitives of a snapshot as
// their arguments. Chunks are logged, so the numbers never change.
const (
	opEnd      = iota
	opClocks   // log time, lease offset, wall offset, time since the release
	opCounters // changes, tokens, log time, lease clock at the release, a creation per slot
	opFlush    // database
	opDelete   // database, key
	opString   // key header, value
	opOpen     // key header, type, whether it starts empty; what follows edits its value

	opWrite        // offset, bytes
	opForm         // form; drops the members, unless it is a list's or a lock's
	opPut          // member, and what its type keeps with it
	opRemove       // member
	opInsert       // index, element
	opCut          // index
	opDeadline     // member, clock, time
	opStanding     // member, credit, picks, pass, mark
	opRotation     // clock, rotation
	opTicket       // ID, member, deadline
	opDropTicket   // ID
	opStream       // last ID, highest deleted ID, entries added
	opNode         // node
	opDropNode     // first ID
	opGroup        // group, last ID, entries read
	opDropGroup    // group
	opConsumer     // group, consumer, seen, active
	opDropConsumer // group, consumer
	opPending      // group, ID, consumer, time, deliveries, order, unowned
	opDropPending  // group, ID
	opWindow       // seconds, messages per producer, messages added, duplicates
	opDropWindow   // no arguments
	opMessage      // producer, name, number, deadline, entry ID
	opDropMessage  // producer, name
	opSince        // lock holder, time; from feature version 7
	opDeclared     // whether the pool is; from feature version 8
	opCause        // member, time, reason; likewise
	opInsertTagged // index, element with its tag; from feature version 9
)

// A chunk ends after the operation that reaches one of these limits.
const (
	chunkOps   = 1024
	chunkBytes = 256 << 10
)

// longString is the size above which a string travels in pages.
const longString = 1 << 20

// SlotExporter turns successive views of a store into chunks for Mover.Load.
type SlotExporter struct {
	slots   slots.Set
	feature int                    // of the views
	sent    *[allDatabases]keyTrie // what the chunks so far add up to

	w     *encoder
	chunk bytes.Buffer
	ops   int
	limit int // of ops
	send  func(chunk []byte) error

	db   int
	open *entry // whose value is being edited
}

// NewSlotExporter returns an exporter for a destination that has just staged set.
func NewSlotExporter(set slots.Set) *SlotExporter {
	x := &SlotExporter{slots: set, limit: chunkOps}
	x.w = newEncoder(&x.chunk)
	return x
}

// Export sends what has changed since the previous view, or everything. The first view must
// include an entry that was logged after Stage, since it aligns the clocks. A view in which
// the slots are released completes the data. A chunk is valid until send returns, and is
// small unless one element is large. After an error the exporter is unusable.
func (x *SlotExporter) Export(f *Frozen, send func(chunk []byte) error) error {
	x.send = send
	released := f.slots.released
	if x.sent == nil {
		x.sent, x.feature = new([allDatabases]keyTrie), f.head.feature
		x.clocks(&f.head, released)
	}
	if f.head.feature != x.feature { // the positions of hidden keys may have changed
		return errors.New("the feature version changed during the copy")
	}
	for db := range f.keys {
		switch {
		case released != nil:
			x.database(db, released.dbs[db].keys)
		case db < Databases:
			x.database(db, selectSlots(&f.keys[db], &x.slots))
		case f.head.hiddenBySlot(db):
			x.database(db, selectHidden(&f.keys[db], &x.slots))
		case db >= reserved && db < Fences:
			x.database(db, f.reservedIn.selectFrom(&f.keys[db], &x.slots))
		}
	}
	if released != nil {
		x.counters(f)
	}
	x.endChunk()
	return x.w.Err
}

func (x *SlotExporter) clocks(h *head, released *slotData) {
	var paused int64
	if released != nil {
		paused = h.reading(LeaseClock) - released.lease
	}
	x.op(opClocks).Ints(h.now, h.offsets[LeaseClock], h.offsets[WallClock], paused)
}

func (x *SlotExporter) counters(f *Frozen) {
	x.op(opCounters).Uint(f.head.changes)
	x.w.Uint(f.head.tokens)
	x.w.Ints(f.head.now, f.slots.released.lease)
	for slot := range uint16(slots.Count) {
		if x.slots.Has(slot) {
			x.w.Uint(f.slots.created.at(uint64(slot)))
		}
	}
}

// op starts an operation, in a new chunk if this one is full.
func (x *SlotExporter) op(code byte) *encoder {
	if x.ops >= x.limit || x.chunk.Len()+len(x.w.Buf) >= chunkBytes {
		if x.endChunk(); code > opOpen {
			x.w.Byte(opOpen)
			x.openHeader(false)
		}
	}
	x.ops++
	x.w.Byte(code)
	return x.w
}

func (x *SlotExporter) endChunk() {
	if x.ops == 0 {
		return
	}
	x.w.Byte(opEnd)
	x.w.Flush()
	if x.w.Err == nil {
		x.w.Err = x.send(x.chunk.Bytes())
	}
	x.chunk.Reset()
	x.ops = 0
}

func (x *SlotExporter) database(db int, keys keyTrie) {
	old := x.sent[db]
	x.db, x.sent[db] = db, keys
	if trie.Len(&old) > 0 && trie.Len(&keys) == 0 {
		x.op(opFlush).Uint(uint64(db))
		return
	}
	trie.Diff(&old, &keys, func(old, e *entry) bool {
		switch {
		case e == nil:
			x.op(opDelete).Uint(uint64(db))
			x.w.String(old.Name())
		case old == nil:
			x.entry(nil, e)
		case old.version != e.version || old.obj != e.obj || old.expiry() != e.expiry() || old.text != e.text:
			x.entry(old, e)
		}
		return x.w.Err == nil
	})
}

func (x *SlotExporter) keyHeader(e *entry) {
	x.w.Uint(uint64(x.db))
	x.w.Ints(e.deadline, int64(e.stamp()))
	x.w.Bool(e.absolute())
	x.w.Uint(e.version)
	x.w.String(e.Name())
}

func (x *SlotExporter) openHeader(empty bool) {
	x.keyHeader(x.open)
	x.w.Byte(byte(x.open.kind()))
	x.w.Bool(empty)
}

func (x *SlotExporter) entry(old, e *entry) {
	if value := e.stringValue(); e.kind() == StringType && value.Len() <= longString {
		x.op(opString)
		x.keyHeader(e)
		x.w.String(value.String())
		return
	}
	empty := !worthEditing(old, e)
	if empty {
		old = &entry{obj: newObject(e.kind())}
	}
	x.open = e
	x.op(opOpen)
	x.openHeader(empty)
	if e.kind() == StringType {
		x.pages(old.stringValue(), e.stringValue())
	} else {
		x.collection(old.collection(), e.collection())
	}
}

// worthEditing reports whether old can be edited into e, at less cost than sending e anew.
func worthEditing(old, e *entry) bool {
	switch {
	case old == nil || old.kind() != e.kind() || old.compact() || e.compact():
		return false
	case e.kind() == StringType:
		return longString < old.stringValue().Len() && old.stringValue().Len() <= e.stringValue().Len()
	}
	return e.kind() == StreamType || old.obj.self.Len() <= 2*e.obj.self.Len()+chunkOps
}

// newObject returns an empty value, or nil for an unknown type.
func newObject(kind Type) *object {
	switch kind {
	case StringType:
		p := &pagedString{}
		p.self = p
		return &p.object
	case ListType:
		return newList()
	case SetType:
		return newSet()
	case HashType:
		return newHash()
	case ZSetType:
		return newZSet()
	case StreamType:
		return newStream()
	case LockType:
		return newLock()
	}
	return nil
}
