package store

import (
	"strings"
	"sync/atomic"

	"coordd/internal/budget"
	"coordd/store/internal/packed"
)

// entry is a key with its value, as it stands in a leaf of the keyspace. It is
// lean because there are millions: key and string value share one allocation,
// and a collection is one pointer away.
type entry struct {
	text     string  // the key, followed by the value if that is a string or compact
	deadline int64   // when the key expires, on e.clock(); 0: never
	version  uint64  // Store.head.changes at the last change
	obj      *object // the collection or its marker; nil for a string, unless it is paged
	keyLen   uint32
	meta     uint32 // absoluteBit and a Stamp; views write it, so access is atomic
}

// clock returns the clock of the key's deadline.
func (e *entry) clock() Clock {
	if e.absolute() {
		return WallClock
	}
	return LogClock
}

func (e *entry) expiry() Expiry { return Expiry{e.clock(), e.deadline} }

func (e *entry) Name() string  { return e.text[:e.keyLen] }
func (e *entry) value() string { return e.text[e.keyLen:] }

// ownName is name for who keeps it: a long value does not live on with it. Entries
// replace one value thousands of times.
func (e *entry) ownName() string {
	const long = 256 // bytes; less is not worth an allocation for each write
	if len(e.text)-int(e.keyLen) > long {
		return strings.Clone(e.Name())
	}
	return e.Name()
}

func (e *entry) kind() Type {
	if e.obj == nil {
		return StringType
	}
	return e.obj.self.kind()
}

// elements counts those of a collection that is not a lock.
func (e *entry) elements() int {
	if e.compact() {
		return e.block().Len()
	}
	return e.obj.self.Len()
}

func (e *entry) encoding() string {
	if e.obj == nil {
		return stringEncoding(e.value())
	}
	return e.collection().self.Encoding()
}

// copyAs copies the entry for another key, of the given epoch.
func (e *entry) copyAs(key string, epoch uint32) entry {
	n := *e
	n.text, n.keyLen = join(key, e.value()), uint32(len(key))
	if e.obj != nil {
		n.obj = e.obj.self.clone()
		n.obj.epoch = epoch
		if n.obj.notes != nil {
			n.obj.notes.indexed = [allClocks]int64{}
		}
	}
	return n
}

// forsake tells the command that has the entry's collection open that it is no
// longer the key's.
func (e *entry) forsake() {
	if e.obj != nil && e.obj.open {
		e.obj.gone = true
	}
}

// join puts key and value into one new allocation. (Where one of them is empty,
// key + value would be the other itself, which may alias the caller's buffer.)
func join(key, value string) string {
	switch {
	case key == "":
		return strings.Clone(value)
	case value == "":
		return strings.Clone(key)
	}
	return key + value
}

// collection is what every type but the string has in common.
type collection interface {
	kind() Type
	Len() int
	Encoding() string
	// clone copies in O(1) or O(n/128); what it shares with the original is
	// copied by whoever changes it first.
	clone() *object
}

// object is embedded in every collection. One of an epoch before the store's
// may be seen by a Frozen: it is replaced by a clone, not changed.
type object struct {
	self  collection // the collection that this is embedded in
	epoch uint32
	open  bool // got from Make... in the command that is running
	dirty bool // and changed since
	gone  bool // and deleted or replaced since

	marker bool // like those in markers; self is a nil pointer, or empty

	packed  packed.Block                 // the elements, unless it is zero; see compact.go. A marker has only the capacity
	notes   *notes                       // of members; nil when there are none
	tap     *tap                         // only while it is open, and usually nil
	account *budget.Account              // only while it is open, and in a handle
	derived atomic.Pointer[derivedValue] // see timed.Derive; no part of the state
}

// mustBeOpen guards frozen views and views against a handler that changes what
// it opened for reading: nodes would part, so it is a broken invariant.
func (o *object) mustBeOpen() {
	if !o.open {
		panic("store: change of a collection that was not opened by Make...")
	}
}

func (o *object) change() {
	o.mustBeOpen()
	o.dirty = true
}
