// Package stats has the statistics of all benchmarks. A figure of no values is NaN.
package stats

import (
	"fmt"
	"math"
	"slices"
	"time"
)

// Series has one figure for each round, or one latency for each request.
type Series []float64

// Of takes one figure from each measurement.
func Of[M any](measurements []M, value func(M) float64) (s Series) {
	for _, m := range measurements {
		s = append(s, value(m))
	}
	return s
}

// Millis converts a duration to the unit of latencies.
func Millis(d time.Duration) float64 { return d.Seconds() * 1000 }

// Median returns the middle figure, or the mean of the middle two.
func (s Series) Median() float64 {
	if len(s) == 0 {
		return math.NaN()
	}
	sorted := slices.Sorted(slices.Values(s))
	return (sorted[(len(s)-1)/2] + sorted[len(s)/2]) / 2
}

// Percentile returns the lowest figure that p percent of all do not exceed.
func (s Series) Percentile(p float64) float64 {
	if len(s) == 0 {
		return math.NaN()
	}
	const roundingError = 1e-9 // 99.9 has no exact representation
	rank := int(math.Ceil(p*float64(len(s))/100 - roundingError))
	return slices.Sorted(slices.Values(s))[max(0, rank-1)]
}

// Mean returns the geometric mean, so that the ratio of two means is the mean of the ratios.
func (s Series) Mean() float64 {
	sum := 0.0
	for _, v := range s {
		sum += math.Log(v)
	}
	return math.Exp(sum / float64(len(s)))
}

// Ratios divides each figure by that of base in the same round.
func (s Series) Ratios(base Series) Series {
	ratios := make(Series, len(s))
	for i := range s {
		ratios[i] = s[i] / base[i]
	}
	return ratios
}

// Over estimates the ratio to base.
func (s Series) Over(base Series) Ratio { return Estimate(s.Ratios(base)) }

// WithSpread formats the median, and the width of the range as a percentage of it.
func (s Series) WithSpread(format string) string {
	if len(s) < 2 {
		return fmt.Sprintf(format, s.Median())
	}
	return fmt.Sprintf(format+" (%.0f %%)", s.Median(), 100*(slices.Max(s)-slices.Min(s))/s.Median())
}

// WithRange formats the median, and the lowest and the highest figure.
func (s Series) WithRange(format string) string {
	if len(s) < 2 {
		return fmt.Sprintf(format, s.Median())
	}
	return fmt.Sprintf(format+" ("+format+" to "+format+")", s.Median(), slices.Min(s), slices.Max(s))
}

// Percentiles formats several percentiles, with a separator between them.
func (s Series) Percentiles(format, separator string, percents ...float64) (text string) {
	for i, p := range percents {
		if i > 0 {
			text += separator
		}
		text += fmt.Sprintf(format, s.Percentile(p))
	}
	return text
}
