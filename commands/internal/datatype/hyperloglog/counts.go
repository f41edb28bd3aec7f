package hyperloglog

import (
	"sync/atomic"
	"unsafe"
	"weak"

	"github.com/zeebo/xxh3"

	"coordd/store/hll"
)

// countCache remembers the counts of values. Redis stores them in the value, which would need a log entry here.
// The store's strings are immutable, so one that is still at its address has the same count, and nothing needs to be
// invalidated. The pointers are weak, and keep no value in memory. It is safe for concurrent use.
type countCache [1 << 14]atomic.Pointer[counted] // by the hash of the key

type counted struct {
	value weak.Pointer[byte]
	size  int
	count uint64
}

var counts countCache

// count is hll.Count for the value of a key.
func (c *countCache) count(key, value string) (uint64, error) {
	slot := &c[xxh3.HashString(key)%uint64(len(c))]
	if known := slot.Load(); known != nil && known.value.Value() == unsafe.StringData(value) && known.size == len(value) {
		return known.count, nil
	}
	n, err := hll.Count(value)
	if err == nil {
		slot.Store(&counted{weak.Make(unsafe.StringData(value)), len(value), n})
	}
	return n, err
}
