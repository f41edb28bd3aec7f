package observe

// TimeCount is one bucket of a latency histogram. It is not cumulative.
type TimeCount struct {
	Nanos uint64 `json:"nanos"` // upper bound
	Count uint64 `json:"count"`
}

// OverallLatency merges the histograms of all commands and returns the buckets that are
// not empty, in ascending order.
func (r *Recorder) OverallLatency() []TimeCount {
	var counts [buckets]uint64
	r.each(func(_ string, s *stat) {
		if h := s.histogram.Load(); h != nil {
			for i := range counts {
				counts[i] += h.counts[i].Load()
			}
		}
	})
	merged := []TimeCount{}
	for i, n := range counts {
		if n > 0 {
			merged = append(merged, TimeCount{endOf(i), n})
		}
	}
	return merged
}
