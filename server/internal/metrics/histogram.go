package metrics

import (
	"slices"
	"sync/atomic"
	"time"
)

// histogram counts durations. It is safe for concurrent use.
type histogram struct {
	bounds []time.Duration
	counts []atomic.Uint64 // for each bound, and for what exceeds them all
	sum    atomic.Int64    // nanoseconds
}

func newHistogram(bounds []time.Duration) *histogram {
	return &histogram{bounds: bounds, counts: make([]atomic.Uint64, len(bounds)+1)}
}

func (h *histogram) observe(d time.Duration) {
	bucket, _ := slices.BinarySearch(h.bounds, d)
	h.counts[bucket].Add(1)
	h.sum.Add(int64(d))
}

func (h *histogram) collect(s *Scrape, name, help string, labels ...string) {
	var count uint64
	below := make([]uint64, len(h.counts))
	for i := range h.counts {
		count += h.counts[i].Load()
		below[i] = count
	}
	s.histogram(name, help, h.bounds, below, count, time.Duration(h.sum.Load()), labels...)
}

// exponential returns n bucket bounds.
func exponential(first time.Duration, factor, n int) (bounds []time.Duration) {
	for bound := first; len(bounds) < n; bound *= time.Duration(factor) {
		bounds = append(bounds, bound)
	}
	return bounds
}
