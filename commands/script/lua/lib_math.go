package lua

import (
	"math"

	"coordd/store/elementary"
)

// mathLibrary is C's, with the same bits on every machine, and random numbers
// from the host.
var mathLibrary = Library(map[string]func(c *Call){
	"abs": unaryMath(math.Abs), "acos": costly(unaryMath(elementary.Acos)), "asin": costly(unaryMath(elementary.Asin)), "atan": costly(unaryMath(elementary.Atan)),
	"ceil": unaryMath(math.Ceil), "cos": costly(trigonometry(elementary.Cos)), "cosh": costly(unaryMath(elementary.Cosh)), "exp": costly(unaryMath(elementary.Exp)),
	"floor": unaryMath(math.Floor), "log": costly(unaryMath(elementary.Log)), "log10": costly(unaryMath(elementary.Log10)), "sin": costly(trigonometry(elementary.Sin)),
	"sinh": costly(unaryMath(elementary.Sinh)), "sqrt": unaryMath(squareRoot), "tan": costly(trigonometry(elementary.Tan)), "tanh": costly(unaryMath(elementary.Tanh)),
	"deg":   unaryMath(func(x float64) float64 { return x / (math.Pi / 180) }),
	"rad":   unaryMath(func(x float64) float64 { return x * (math.Pi / 180) }),
	"atan2": costly(binaryMath(elementary.Atan2)), "fmod": mathFmod, "mod": mathFmod, "pow": costly(binaryMath(elementary.Pow)),
	"frexp": mathFrexp, "ldexp": mathLdexp, "modf": mathModf, "max": mathMax, "min": mathMin,
	"random": mathRandom, "randomseed": mathRandomSeed,
}, map[string]Value{"pi": math.Pi, "huge": math.Inf(1)})

// costly adds the cost of an elementary function.
func costly(f func(c *Call)) func(c *Call) {
	return func(c *Call) {
		c.M.Surcharge(elementarySteps)
		f(c)
	}
}

// trigonometry takes far longer where pi is needed to many digits.
func trigonometry(f func(float64) float64) func(c *Call) {
	return func(c *Call) {
		x := c.Num(1)
		if math.Abs(x) >= 1<<20 {
			c.M.Step(slowNumber)
		}
		c.Return(number(f(x)))
	}
}

// mathFmod divides bit by bit.
func mathFmod(c *Call) {
	x, y := c.Num(1), c.Num(2)
	_, a := math.Frexp(x)
	_, b := math.Frexp(y)
	c.M.Step(max(a-b, 0) / 8)
	c.Return(number(math.Mod(x, y)))
}

func unaryMath(f func(float64) float64) func(c *Call) {
	return func(c *Call) { c.Return(number(f(c.Num(1)))) }
}

func binaryMath(f func(a, b float64) float64) func(c *Call) {
	return func(c *Call) {
		a := c.Num(1)
		c.Return(number(f(a, c.Num(2))))
	}
}

func mathFrexp(c *Call) {
	frac, exp := math.Frexp(c.Num(1))
	c.Return(frac, number(float64(exp)))
}

func mathLdexp(c *Call) {
	x := c.Num(1)
	c.Return(number(math.Ldexp(x, c.Int(2))))
}

func mathModf(c *Call) {
	x := c.Num(1)
	if math.IsInf(x, 0) {
		c.Return(x, 0.0)
		return
	}
	whole, frac := math.Modf(x)
	c.Return(number(whole), number(frac))
}

func mathMax(c *Call) {
	most := c.Num(1)
	for i := 2; i <= len(c.Args); i++ {
		if n := c.Num(i); n > most {
			most = n
		}
	}
	c.Return(number(most))
}

func mathMin(c *Call) {
	least := c.Num(1)
	for i := 2; i <= len(c.Args); i++ {
		if n := c.Num(i); n < least {
			least = n
		}
	}
	c.Return(number(least))
}

// randoms is how many different numbers math.random starts from.
const randoms = 1 << 31

func mathRandom(c *Call) {
	r := float64(c.M.random()) / randoms
	switch len(c.Args) {
	case 0:
		c.Return(r)
	case 1:
		u := c.Int(1)
		if u < 1 {
			c.ArgError(1, "interval is empty")
		}
		c.Return(number(math.Floor(r*float64(u)) + 1))
	case 2:
		l, u := c.Int(1), c.Int(2)
		if l > u {
			c.ArgError(2, "interval is empty")
		}
		c.Return(number(math.Floor(r*float64(u-l+1)) + float64(l)))
	default:
		c.Errorf("wrong number of arguments")
	}
}

// random draws from the program's own sequence once it has asked for one, else
// from the host's.
func (m *Machine) random() int {
	if m.seed == nil {
		return m.Rand()
	}
	*m.seed += 0x9e3779b97f4a7c15 // splitmix64 (Steele, Lea, Flood 2014)
	z := *m.seed
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return int((z ^ z>>31) >> 33)
}

func mathRandomSeed(c *Call) {
	seed := uint64(c.Int(1))
	c.M.seed = &seed
	c.Return()
}

// osLibrary has the one harmless function. Time passes with steps, since a
// clock would be another one on every node.
var osLibrary = Library(map[string]func(c *Call){
	"clock": func(c *Call) {
		steps := c.M.Used().Steps
		if c.M.RefundedSteps != nil {
			steps += c.M.RefundedSteps()
		}
		c.Return(float64(steps) / c.M.stepsPerSecond)
	},
}, nil)
