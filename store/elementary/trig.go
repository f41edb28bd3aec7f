package elementary

import (
	"math"
	"math/big"
	"sync"
)

// halfPi is pi/2, with a third part where x is some quarter turns.
var (
	halfPi     = long{1.5707963267948966, 6.123233995736766e-17}
	halfPiRest = -1.4973849048591698e-33
)

// manyTurns is where three parts of pi are not enough any more.
const manyTurns = 1 << 20

// allOfPi has the digits that an argument of 1,024 bits before the point needs.
var allOfPi = sync.OnceValue(func() *big.Float {
	const digits = "3.14159265358979323846264338327950288419716939937510582097494459230781640628620899862803482534211706" +
		"7982148086513282306647093844609550582231725359408128481117450284102701938521105559644622948954930381" +
		"9644288109756659334461284756482337867831652712019091456485669234603486104543266482133936072602491412" +
		"7372458700660631558817488152092096282925409171536436789259036001133053054882046652138414695194151160" +
		"94"
	pi, _, err := big.ParseFloat(digits, 10, 1300, big.ToNearestEven)
	if err != nil {
		panic(err)
	}
	return pi
})

// quarters is x less the nearest number of quarter turns, and that number
// modulo 4.
func quarters(x long) (rest long, turns int) {
	if math.Abs(x.hi) < manyTurns {
		n := math.RoundToEven(x.hi / halfPi.hi)
		rest = x.minus(product(n, halfPi.hi)).minus(product(n, halfPi.lo)).minus(product(n, halfPiRest))
		return rest, int(n) & 3
	}
	number := func() *big.Float { return new(big.Float).SetPrec(1300) }
	half := number().Quo(allOfPi(), big.NewFloat(2))
	exact := number().SetFloat64(x.hi)
	n, _ := number().Add(number().Quo(exact, half), big.NewFloat(math.Copysign(0.5, x.hi))).Int(nil)
	exact.Sub(exact, number().Mul(half, number().SetInt(n)))
	rest.hi, _ = exact.Float64()
	rest.lo, _ = exact.Sub(exact, number().SetFloat64(rest.hi)).Float64()
	return rest, int(new(big.Int).And(n, big.NewInt(3)).Int64())
}

// series is a sum of powers of x/(n(n+1)): 1 - x/(n(n+1))(1 - x/((n+2)(n+3))(...)),
// where n grows by two. From the fifth factor on a double is exact enough.
func series(x long, n float64) long {
	const exact, all = 4, 12
	tail := 1.0
	for k := all; k >= exact; k-- {
		at := n + 2*float64(k)
		tail = 1 - float64(x.hi/(at*(at+1))*tail)
	}
	r := long{tail, 0}
	for k := exact - 1; k >= 0; k-- {
		at := n + 2*float64(k)
		r = long{1, 0}.minus(x.times(r).over(at * (at + 1)))
	}
	return r
}

// sinCos is the sine and the cosine.
func sinCos(x long) (sine, cosine long) {
	x, turns := quarters(x)
	return turnedSine(x, turns), turnedSine(x, turns+1)
}

// turnedSine is the sine of some quarter turns plus a rest.
func turnedSine(rest long, turns int) (sine long) {
	if square := rest.times(rest); turns&1 == 0 {
		sine = rest.times(series(square, 2))
	} else {
		sine = series(square, 1)
	}
	if turns&2 != 0 {
		return sine.negative()
	}
	return sine
}

// Sin is the sine.
func Sin(x float64) float64 {
	switch {
	case math.Abs(x) < 1e-8: // x less x^3/6 is x
		return x
	case special(x):
		return math.NaN()
	}
	return turnedSine(quarters(long{x, 0})).hi
}

// Cos is the cosine.
func Cos(x float64) float64 {
	if special(x) {
		return math.NaN()
	}
	rest, turns := quarters(long{x, 0})
	return turnedSine(rest, turns+1).hi
}

// Tan is the tangent.
func Tan(x float64) float64 {
	switch {
	case math.Abs(x) < 1e-9:
		return x
	case special(x):
		return math.NaN()
	}
	s, c := sinCos(long{x, 0})
	return s.by(c).hi
}

// Asin is the arc sine.
func Asin(x float64) float64 {
	size := math.Abs(x)
	switch {
	case size < 1e-8:
		return x
	case !(size <= 1):
		return math.NaN()
	}
	return math.Copysign(arcSine(size).hi, x)
}

// Acos is the arc cosine.
func Acos(x float64) float64 {
	if !(math.Abs(x) <= 1) {
		return math.NaN()
	}
	if x >= 0.5 { // 2 asin sqrt((1-x)/2)
		return asinLong(rootOfHalf(1 - x)).scaled(2).hi
	}
	a := arcSine(math.Abs(x))
	return halfPi.minus(long{math.Copysign(1, x), 0}.times(a)).hi
}

// Atan is the arc tangent.
func Atan(x float64) float64 {
	if math.Abs(x) < 1e-9 || special(x) {
		return math.Atan(x) // x itself, or the end
	}
	return math.Copysign(arcTangent(long{math.Abs(x), 0}).hi, x)
}

// Atan2 is the angle of the point (x, y), between -pi and pi.
func Atan2(y, x float64) float64 {
	if x == 0 || y == 0 || special(x) || special(y) {
		return math.Atan2(y, x) // quarters of a half turn, or no number
	}
	slope := math.Abs(y / x)
	switch {
	case slope > 1e300:
		return math.Copysign(halfPi.hi, y)
	case slope < 1e-300 && x > 0:
		return y / x
	case slope < 1e-300:
		return math.Copysign(2*halfPi.hi, y)
	}
	angle := arcTangent(long{math.Abs(y), 0}.by(long{math.Abs(x), 0}))
	if x < 0 {
		angle = halfPi.scaled(2).minus(angle)
	}
	return math.Copysign(angle.hi, y)
}

// arcTangent is the arc tangent of x >= 1e-300: a guess, and one step from it.
func arcTangent(x long) long {
	guess := math.Atan(x.hi)
	s, c := sinCos(long{guess, 0})
	return long{guess, 0}.plus(x.times(c).minus(s).by(c.plus(x.times(s))))
}

// arcSine is the arc sine of 1e-8 <= x <= 1.
func arcSine(x float64) long {
	if x <= 0.5 {
		return asinLong(long{x, 0})
	}
	return halfPi.minus(asinLong(rootOfHalf(1 - x)).scaled(2))
}

// rootOfHalf is the square root of x/2.
func rootOfHalf(x float64) long {
	if x == 0 {
		return long{}
	}
	root := math.Sqrt(x / 2)
	return sum(root, math.FMA(-root, root, x/2)/(2*root))
}

// asinLong is the arc sine of 0 <= x <= 1/2: a first guess by its series, one
// step of Newton's with a double, and one of the next order to the end.
func asinLong(x long) long {
	square := float64(x.hi * x.hi)
	guess := float64(x.hi * (1 + float64(square*(1.0/6+float64(square*(3.0/40+float64(square*(15.0/336+float64(square*(105.0/3456))))))))))
	s, c := sinCos(long{guess, 0})
	guess += (x.hi - s.hi) / c.hi
	s, c = sinCos(long{guess, 0})
	d := x.minus(s).over(c.hi)
	d.lo += float64(d.hi * d.hi * (s.hi / c.hi) / 2)
	d.lo -= float64(d.hi * (c.lo / c.hi))
	return long{guess, 0}.plus(d)
}
