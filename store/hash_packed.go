package store

import (
	"coordd/store/internal/dict"
	"coordd/store/internal/packed"
)

// One long value makes a hash a table, as in most jobs and sessions. While it is within these limits it is packed too,
// in the table's order. That leaves the GC one object instead of two for each field and four more.
const (
	maxPackedTableFields = 32
	maxPackedTableBytes  = 2 << 10
)

// tableHashMarker is for a compact hash that is a table.
var tableHashMarker = object{self: &Hash{large: true}, marker: true}

// isCompactTable reports whether e has tableHashMarker, or one that ownerMarker has made of it.
func (e *entry) isCompactTable() bool { return e.obj != nil && e.obj.self == tableHashMarker.self }

// staysPacked reports whether h is packed, and can be after a field is set.
func (h *Hash) staysPacked(field, value string) bool {
	fields, bytes, shortEnough := hashListMax, packed.MaxBytes, max(len(field), len(value)) <= listWordMax
	if h.large {
		fields, bytes, shortEnough = maxPackedTableFields, maxPackedTableBytes, len(field) <= packed.MaxWord
	}
	if !h.isPacked() || !shortEnough || !h.packed.Fits(len(field)+len(value), bytes) {
		return false
	}
	return h.Len() < fields || h.packed.Pairs().Index(field) >= 0
}

// order returns the order of the fields for packed.Pairs.
func (h *Hash) order() func(name, other string) bool {
	if h.large {
		return dict.Precedes
	}
	return nil
}

// asTable returns the table of a large hash for reading, also if it is packed.
func (h *Hash) asTable() *dict.Dict[string] {
	if !h.isPacked() {
		return &h.table
	}
	unpacked := Hash{large: true}
	unpacked.packed = h.packed
	unpacked.unpackElements(shareString)
	return &unpacked.table
}

// appendTable appends the fields of an unpacked table, unless they exceed the limits.
func appendTable(b []byte, h *Hash) (_ []byte, ok bool) {
	if h.Len() > maxPackedTableFields {
		return b, false
	}
	b = packed.AppendUint(b, uint64(h.Len()))
	dict.Each(&h.table, func(name, value string) bool {
		ok = len(name) <= packed.MaxWord && len(b)+len(name)+len(value) <= maxPackedTableBytes
		if ok {
			b = packed.AppendString(packed.AppendString(b, name), value)
		}
		return ok
	})
	return b, ok
}
