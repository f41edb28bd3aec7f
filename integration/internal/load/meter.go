package load

import (
	"math"
	"sync/atomic"
	"time"
)

const (
	latencyStep     = 1.05
	maxLoggedErrors = 20
)

// A Meter counts what Clients see. It is safe for concurrent use.
type Meter struct {
	Logf     func(format string, args ...any) // is given the first errors
	Commands atomic.Int64
	Errors   atomic.Int64

	latencies [350]atomic.Int64 // in steps of 5%, from 1 us to 20 s
}

func (m *Meter) addError(client, action, text string) {
	if m.Errors.Add(1) <= maxLoggedErrors {
		m.Logf("%s: %s: %s", client, action, text)
	}
}

func (m *Meter) addLatency(d time.Duration) {
	n := int(math.Log(max(float64(d)/float64(time.Microsecond), 1)) / math.Log(latencyStep))
	m.latencies[min(n, len(m.latencies)-1)].Add(1)
}

// TakeLatencies returns percentiles, in ms, of the commands since the last call, or 0 without any.
func (m *Meter) TakeLatencies() (p50, p99 float64) {
	var counts [len(m.latencies)]int64
	var all int64
	for i := range counts {
		counts[i] = m.latencies[i].Swap(0)
		all += counts[i]
	}
	return percentile(counts[:], all, 50), percentile(counts[:], all, 99)
}

// percentile returns the upper end of the step that contains a percentile, in ms.
func percentile(counts []int64, all, percent int64) float64 {
	var seen int64
	for i, n := range counts {
		seen += n
		if seen > 0 && seen*100 >= all*percent {
			return math.Pow(latencyStep, float64(i+1)) / 1000
		}
	}
	return 0
}
