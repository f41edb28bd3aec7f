package store

import (
	"sync/atomic"

	"coordd/store/internal/dict"
)

const (
	// maxUnindexed is the length up to which a collection is searched instead, as is one that is packed.
	maxUnindexed = 128
	// indexedBytes is the memory of an element in a valueIndex.
	indexedBytes = 32
)

// valueIndex counts the elements of a list, or the values of a hash, by their digests. It is no part
// of the state: each replica builds it when it is first needed. It moves to a clone, which is written next.
type valueIndex struct {
	digest func(string) uint64
	counts map[uint64]int
}

// valueIndexSlot returns nil for the types that never have an index.
func (o *object) valueIndexSlot() *atomic.Pointer[valueIndex] {
	switch c := o.self.(type) {
	case *List:
		return &c.values
	case *Hash:
		return &c.values
	}
	return nil
}

// valueIndex returns nil if there is none.
func (o *object) valueIndex() *valueIndex {
	if slot := o.valueIndexSlot(); slot != nil {
		return slot.Load()
	}
	return nil
}

// countValue tells the index, if there is one, that a value has been added (1) or removed (-1).
func (o *object) countValue(v string, change int) {
	index := o.valueIndex()
	if index == nil {
		return
	}
	sum := index.digest(v)
	if index.counts[sum] += change; index.counts[sum] == 0 {
		delete(index.counts, sum)
	}
}

// hasValue charges nothing, since its work differs between replicas.
func (o *object) hasValue(sum uint64, digest func(string) uint64) (found bool) {
	slot := o.valueIndexSlot()
	if slot == nil {
		return false
	}
	if o.self.Len() <= maxUnindexed || o.isPacked() {
		slot.Store(nil)
		o.eachValue(func(v string) bool { found = digest(v) == sum; return !found })
		return found
	}
	if slot.Load() == nil {
		slot.Store(&valueIndex{digest, map[uint64]int{}})
		o.eachValue(func(v string) bool { o.countValue(v, 1); return true })
	}
	return o.valueIndex().counts[sum] > 0
}

func (o *object) eachValue(f func(string) bool) {
	switch c := o.self.(type) {
	case *List:
		c.each(0, c.Len(), f)
	case *Hash:
		if c.isPacked() {
			c.packed.Pairs().Each(func(_, value string) bool { return f(value) })
		}
		for _, field := range c.list {
			if !f(field.value) {
				return
			}
		}
		dict.Each(&c.table, func(_, value string) bool { return f(value) })
	}
}

// HasValue reports whether digest returns sum for an element of a list, or a value of a hash. It takes
// constant time, except for the first call on a large collection. digest must always be the same for a key.
func (tx *Tx) HasValue(key string, sum uint64, digest func(string) uint64) bool {
	pos := tx.position(key)
	e := tx.findAt(pos, key)
	return e != nil && e.kind() != StringType && tx.s.compactor.read(pos, e).hasValue(sum, digest)
}
