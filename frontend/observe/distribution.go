package observe

import "time"

// Distribution is a cumulative histogram of one command's times.
type Distribution struct {
	Name  string
	Count uint64
	Sum   time.Duration
	Below []uint64 // calls faster than each bound
}

// Distributions returns a histogram for each command that has been called, or nil if
// latency-tracking is off. bounds must ascend. Counts are exact for powers of two from 1024 ns on.
func (r *Recorder) Distributions(bounds []time.Duration) (list []Distribution) {
	if !r.tracking.Load() {
		return nil
	}
	r.each(func(name string, s *stat) {
		h := s.histogram.Load()
		if h == nil {
			return
		}
		d := Distribution{Name: name, Sum: time.Duration(s.nanos.Load()), Below: make([]uint64, len(bounds))}
		bucket := 0
		countUpTo := func(end int) uint64 {
			for ; bucket < end; bucket++ {
				d.Count += h.counts[bucket].Load()
			}
			return d.Count
		}
		for i, bound := range bounds {
			d.Below[i] = countUpTo(bucketOf(uint64(bound)))
		}
		countUpTo(buckets)
		list = append(list, d)
	})
	return list
}
