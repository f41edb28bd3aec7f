package chart

import "math"

// scale maps values to places on an axis.
type scale struct {
	from, to float64 // the places of the first and the last tick
	ticks    []float64
}

// shown tells whether an axis can show a value at all.
func shown(v float64) bool { return !math.IsNaN(v) && !math.IsInf(v, 0) }

// newScale covers all values that can be shown. It begins at 0, so that lengths compare.
func newScale(values []float64, from, to float64) scale {
	high := 0.0
	for _, v := range values {
		if shown(v) {
			high = max(high, v)
		}
	}
	return scale{from: from, to: to, ticks: linearTicks(high)}
}

// place is where a value lies.
func (s scale) place(v float64) float64 { return s.from + v/s.ticks[len(s.ticks)-1]*(s.to-s.from) }

// linearTicks are 0 and up to six round numbers above it; the last is not
// below high.
func linearTicks(high float64) []float64 {
	if high <= 0 {
		high = 1
	}
	raw := high / 5
	size := math.Pow(10, math.Floor(math.Log10(raw)))
	step := 10 * size
	for _, m := range []float64{1, 2, 2.5, 5} {
		if m*size >= raw*0.999 {
			step = m * size
			break
		}
	}
	ticks := []float64{0}
	for n := 1.0; ticks[len(ticks)-1] < high*0.999; n++ {
		ticks = append(ticks, n*step)
	}
	return ticks
}
