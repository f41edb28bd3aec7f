package store

import (
	"coordd/internal/features"
	"coordd/store/internal/packed"
)

// The limits of the compact form in the releases of earlier feature versions.
const (
	maxElementsV6, maxBytesV6 = 16, 1024
	maxElementsV7, maxBytesV7 = 128, 7 << 10
)

// Memory estimates the bytes that a key and its value take, 0 when the key is
// absent. Of a collection it looks at no more than samples elements and takes
// the others to be like them.
func (tx *Tx) Memory(key string, samples int) int64 {
	e := tx.find(key)
	if e == nil {
		return 0
	}
	tx.chargeSamples(e, samples)
	// Replicas must agree, so the result does not depend on the state that the collection is in.
	c := entry{text: e.text, keyLen: e.keyLen, deadline: e.deadline, obj: e.obj}
	if e.kind() != StringType {
		c.text, c.obj = e.canonicalText(tx.db, tx.FeatureVersion())
		if !c.countsAsCompact(tx.FeatureVersion()) {
			c.text, c.obj = e.Name(), e.collection()
		}
	}
	return c.memory(tx.FeatureVersion(), sampling{most: samples})
}

// canonicalText is compacted without what depends on history: the capacity of the text, and the width
// of integers. Only the length and the count of the result are meaningful.
func (e *entry) canonicalText(db *database, feature int) (text string, marker *object) {
	if e.kind() == ListType && feature < features.V8 {
		return e.listTextV7()
	}
	text, marker = e.compacted(db)
	c := entry{text: text, keyLen: e.keyLen, obj: marker}
	if marker != nil && marker.packed.Capacity() > 0 {
		c.obj = &object{self: marker.self, marker: true}
	}
	if c.kind() == SetType && setForm(c.value()[0]) == intForm {
		c.text = string(appendStoredInts([]byte(e.Name()), c.block().Ints()))
	}
	return c.text, c.obj
}

// listTextV7 is compacted for a list before feature version 8, when it had the bytes of a snapshot.
func (e *entry) listTextV7() (text string, marker *object) {
	l := e.collection().self.(*List)
	if l.quick || l.Len() > maxElementsV7 {
		return "", nil
	}
	b := packed.AppendUint([]byte(e.Name()), uint64(l.Len()))
	l.each(0, l.Len(), func(v string) bool {
		b = packed.AppendString(b, v)
		return true
	})
	return string(b), &markers[ListType]
}

// countsAsCompact reports whether e is compact, and would be in the release of a feature version.
func (e *entry) countsAsCompact(feature int) bool {
	switch {
	case !e.compact() || feature < features.V2:
		return false
	case feature >= features.V8:
		return true
	case e.isCompactTable():
		return false
	case feature >= features.V7:
		return e.isWithin(maxElementsV7, maxBytesV7)
	}
	return e.obj != &timedHashMarker && e.isWithin(maxElementsV6, maxBytesV6)
}

// isWithin is for a compact entry.
func (e *entry) isWithin(elements, bytes int) bool {
	return len(e.text) <= bytes && (e.kind() == LockType || e.elements() <= elements)
}
