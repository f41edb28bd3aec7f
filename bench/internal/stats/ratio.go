package stats

import (
	"fmt"
	"math"
	"slices"
)

// Within is the default precision of a ratio: its 95% interval is within 7% of it.
const Within = 0.07

// WideMark follows a ratio whose interval is wider than was asked for.
const WideMark = "†"

// Ratio is an estimate of a ratio. Its 95% interval is from Mean/Factor to Mean*Factor.
type Ratio struct {
	Mean   float64
	Factor float64 // NaN with fewer than two rounds
	Rounds int
}

// Estimate applies Student's t to the logarithms of the rounds' ratios.
func Estimate(ratios Series) Ratio {
	r := Ratio{Mean: ratios.Mean(), Factor: math.NaN(), Rounds: len(ratios)}
	if r.Rounds < 2 {
		return r
	}
	squares := 0.0
	for _, v := range ratios {
		deviation := math.Log(v / r.Mean)
		squares += deviation * deviation
	}
	n := float64(r.Rounds)
	r.Factor = math.Exp(studentT(r.Rounds-1) * math.Sqrt(squares/(n-1)/n))
	return r
}

// studentT returns the 97.5th percentile of Student's t. From four degrees of freedom on, the
// Cornish-Fisher expansion is exact to 0.001.
func studentT(degrees int) float64 {
	if degrees < 4 {
		return [...]float64{12.706, 4.303, 3.182}[degrees-1]
	}
	x := 1 / float64(degrees)
	return 1.96 + x*(2.372+x*(2.823+x*(2.556+x*1.59)))
}

// IsWithin reports whether the interval is within that fraction of the ratio.
func (r Ratio) IsWithin(fraction float64) bool { return r.Factor <= 1+fraction }

// Format returns the ratio and its interval, with WideMark unless that is within the fraction.
func (r Ratio) Format(within float64) string {
	if math.IsNaN(r.Mean) {
		return "-"
	}
	text := fmt.Sprintf("%.2f", r.Mean)
	if !math.IsNaN(r.Factor) {
		text += fmt.Sprintf(" (%.2f to %.2f)", r.Mean/r.Factor, r.Mean*r.Factor)
	}
	if !r.IsWithin(within) {
		text += " " + WideMark
	}
	return text
}

// String is Format with the default precision, followed by the number of rounds.
func (r Ratio) String() string { return fmt.Sprintf("%s, n=%d", r.Format(Within), r.Rounds) }

// Rule decides when a comparison has had enough rounds.
type Rule struct {
	Min, Max int // rounds; Min prevails
	Within   float64
}

// Done reports whether to stop after so many rounds, which have given these ratios.
func (rule Rule) Done(rounds int, ratios []Ratio) bool {
	wide := slices.ContainsFunc(ratios, func(r Ratio) bool { return !r.IsWithin(rule.Within) })
	return rounds >= rule.Min && (!wide || rounds >= rule.Max)
}
