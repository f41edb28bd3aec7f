package evict

import (
	"runtime/metrics"
	"sync/atomic"
)

// allocationLag covers the allocations that the runtime has not counted yet.
const allocationLag = 4 << 20

// pacer decides when the data must be measured, because doing that after every write would slow writes down.
// It rests on one bound: unless a store.Meter reports a copy, the size of the data grows by at most twice
// what the process allocates. It is safe for concurrent use.
type pacer struct {
	allocated func() int64 // the bytes that the process has allocated so far

	atMeasure atomic.Int64 // allocated, before the last measurement
}

// mayExceed reports whether data of the last measured size may have exceeded a limit since.
func (p *pacer) mayExceed(data, limit int64) bool {
	return limit > 0 && data+2*(p.allocated()-p.atMeasure.Load())+allocationLag > limit
}

// measuring must precede each measurement.
func (p *pacer) measuring() { p.atMeasure.Store(p.allocated()) }

func allocatedBytes() int64 {
	s := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(s)
	return int64(s[0].Value.Uint64())
}
