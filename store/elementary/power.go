package elementary

import "math"

// ln2 and ln10 are natural logarithms; of the first a third part is needed
// where it is taken a thousand times.
var (
	ln2     = long{0.6931471805599453, 2.3190468138462996e-17}
	ln2Rest = 5.707708438416212e-34
	ln10    = long{2.302585092994046, -2.1707562233822494e-16}
)

// Above most, half of e^x is no double any more; below least e^x is nothing.
const (
	most  = 711.0
	least = -746.0
)

// halvings is how often an exponent is halved, so that few terms are enough.
const halvings = 8

// expLess1 is e^x - 1, times 2^exp and plus 2^exp - 1: e^x is (1 + p) * 2^exp.
// x is between least and most.
func expLess1(x long) (p long, exp int) {
	twos := math.RoundToEven(x.hi / ln2.hi)
	x = x.minus(product(twos, ln2.hi)).minus(product(twos, ln2.lo)).minus(product(twos, ln2Rest))
	x = x.scaled(1.0 / (1 << halvings))
	const terms = 9
	p = x.over(terms)
	for n := terms - 1; n >= 1; n-- {
		p = p.plus(long{1, 0}).times(x).over(float64(n))
	}
	for range halvings { // (1+p)^2 is 1 + (2p + p^2)
		p = p.scaled(2).plus(p.times(p))
	}
	return p, int(twos)
}

// logOf is the natural logarithm of a finite x > 0.
func logOf(x float64) long {
	m, exp := math.Frexp(x)
	if m < math.Sqrt2/2 {
		m, exp = 2*m, exp-1
	}
	// log m is 2 artanh s, a series of odd powers of s; |s| <= 0.172.
	s := sum(m, -1).by(sum(m, 1))
	square := s.times(s)
	const terms = 21
	r := long{1, 0}.over(2*terms + 1)
	for n := terms - 1; n >= 0; n-- {
		r = r.times(square).plus(long{1, 0}.over(float64(2*n + 1)))
	}
	r = r.times(s).scaled(2)
	if exp == 0 {
		return r
	}
	twos := float64(exp)
	return product(twos, ln2.hi).plus(product(twos, ln2.lo)).plus(r)
}

// Exp is e^x.
func Exp(x float64) float64 {
	switch {
	case math.IsNaN(x):
		return x
	case x > most:
		return math.Inf(1)
	case x < least:
		return 0
	}
	p, exp := expLess1(long{x, 0})
	return p.plus(long{1, 0}).double(exp)
}

// Log is the natural logarithm.
func Log(x float64) float64 {
	if !(x > 0) || math.IsInf(x, 1) {
		return specialLog(x)
	}
	return logOf(x).hi
}

// Log10 is the logarithm to the base of ten.
func Log10(x float64) float64 {
	if !(x > 0) || math.IsInf(x, 1) {
		return specialLog(x)
	}
	return logOf(x).by(ln10).hi
}

// specialLog is the logarithm, to any base, of what is not a finite positive number. A NaN
// with a sign counts as negative, as it does for math.Log on amd64 but not elsewhere.
func specialLog(x float64) float64 {
	switch {
	case x == 0:
		return math.Inf(-1)
	case math.Signbit(x):
		return math.NaN()
	}
	return x
}

// Pow is x to the power of y.
func Pow(x, y float64) float64 {
	odd := math.Mod(y, 2)
	switch {
	case x == 0 || y == 0 || x == 1 || x == -1 || special(x) || special(y) || x < 0 && math.Trunc(y) != y:
		return math.Pow(x, y) // exact, or no number
	case x < 0 && odd != 0:
		return -Pow(-x, y)
	}
	l := logOf(math.Abs(x))
	switch rough := l.hi * y; {
	case rough > most:
		return math.Inf(1)
	case rough < least:
		return 0
	}
	p, exp := expLess1(l.times(long{y, 0}))
	return p.plus(long{1, 0}).double(exp)
}

func special(x float64) bool { return math.IsNaN(x) || math.IsInf(x, 0) }

// steep is where e^-x does not count any more beside e^x.
const steep = 40

// less1 is e^x - 1 for |x| <= 2 * steep.
func less1(x float64) long {
	p, exp := expLess1(long{x, 0})
	twos := math.Ldexp(1, exp)
	return sum(twos, -1).plus(p.scaled(twos))
}

// Sinh is the hyperbolic sine.
func Sinh(x float64) float64 {
	size := math.Abs(x)
	switch {
	case size < 1e-8 || special(x): // x and x^3/6 are x
		return x
	case size > most:
		return math.Copysign(math.Inf(1), x)
	case size > steep:
		p, exp := expLess1(long{size, 0})
		return math.Copysign(p.plus(long{1, 0}).double(exp-1), x)
	}
	e := less1(size)
	half := e.plus(e.by(e.plus(long{1, 0}))).scaled(0.5)
	return math.Copysign(half.hi, x)
}

// Cosh is the hyperbolic cosine.
func Cosh(x float64) float64 {
	size := math.Abs(x)
	switch {
	case special(x):
		return size
	case size > most:
		return math.Inf(1)
	case size > steep:
		p, exp := expLess1(long{size, 0})
		return p.plus(long{1, 0}).double(exp - 1)
	}
	e := less1(size).plus(long{1, 0})
	return e.plus(long{1, 0}.by(e)).hi / 2
}

// Tanh is the hyperbolic tangent.
func Tanh(x float64) float64 {
	size := math.Abs(x)
	switch {
	case size < 1e-9 || math.IsNaN(x):
		return x
	case size > steep:
		return math.Copysign(1, x)
	}
	e := less1(2 * size)
	return math.Copysign(e.by(e.plus(long{2, 0})).hi, x)
}
