package lua

import (
	"math"
	"regexp"
	"strings"
)

// A script can see the sign and the payload of a NaN, which processors and C libraries choose
// differently. Here they are the same everywhere: those of Redis on amd64.

// The NaNs without a payload. An invalid operation gives the negative one.
var (
	positiveNaN = math.Float64frombits(0x7ff8 << 48)
	negativeNaN = math.Float64frombits(0xfff8 << 48)
)

// nanFrom returns the NaN that an operation on x and y gives: the first operand that is one,
// or else the negative NaN.
func nanFrom(x, y float64) float64 {
	const quiet = 1 << 51
	switch {
	case math.IsNaN(x):
		return math.Float64frombits(math.Float64bits(x) | quiet)
	case math.IsNaN(y):
		return math.Float64frombits(math.Float64bits(y) | quiet)
	}
	return negativeNaN
}

// asInC returns the result of a function of x and y, with C's NaN in place of Go's.
func (m *Machine) asInC(result, x, y float64) float64 {
	if m.V9 && math.IsNaN(result) {
		return nanFrom(x, y)
	}
	return result
}

// nanText matches what strtod reads as a NaN.
var nanText = regexp.MustCompile(`^[\s\v]*[-+]?[nN][aA][nN](\(\w*\))?[\s\v]*$`)

// parseNaN reads a NaN with its sign.
func (m *Machine) parseNaN(s string) (float64, bool) {
	if !strings.ContainsAny(s, "nN") {
		return 0, false
	}
	m.Step(2 * len(s))
	if !nanText.MatchString(s) {
		return 0, false
	}
	if strings.Contains(s, "-") {
		return negativeNaN, true
	}
	return positiveNaN, true
}

// Shown returns a number as a script gets to see it in text or bytes. A NaN is shown as a quiet
// one, since processors differ in what makes it so. Up to feature version 8, it is the negative one.
func (m *Machine) Shown(f float64) float64 {
	switch {
	case !math.IsNaN(f):
		return f
	case m.V9:
		return nanFrom(f, f)
	}
	return negativeNaN
}
