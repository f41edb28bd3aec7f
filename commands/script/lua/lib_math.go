package lua

import (
	"math"

	"coordd/store/elementary"
)

// mathLibrary is C's, with the same bits on every machine, and random numbers
// from the host.
var mathLibrary = Library(map[string]func(c *Call){
	"abs": unaryMath(math.Abs), "acos": costly(transcendental(elementary.Acos)), "asin": costly(transcendental(elementary.Asin)), "atan": costly(transcendental(elementary.Atan)),
	"ceil": unaryMath(math.Ceil), "cos": costly(trigonometry(elementary.Cos)), "cosh": costly(transcendental(elementary.Cosh)), "exp": costly(transcendental(elementary.Exp)),
	"floor": unaryMath(math.Floor), "log": costly(transcendental(elementary.Log)), "log10": costly(transcendental(elementary.Log10)), "sin": costly(trigonometry(elementary.Sin)),
	"sinh": costly(transcendental(elementary.Sinh)), "sqrt": unaryMath(squareRoot), "tan": costly(trigonometry(elementary.Tan)), "tanh": costly(transcendental(elementary.Tanh)),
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
		c.Return(number(c.M.asInC(f(x), x, x)))
	}
}

// transcendental is a function for which C's library returns the positive NaN outside its domain.
func transcendental(f func(float64) float64) func(c *Call) {
	return func(c *Call) {
		x := c.Num(1)
		c.Return(number(c.M.asInC(f(x), x, positiveNaN)))
	}
}

// mathFmod divides bit by bit.
func mathFmod(c *Call) {
	x, y := c.Num(1), c.Num(2)
	_, a := math.Frexp(x)
	_, b := math.Frexp(y)
	c.M.Step(max(a-b, 0) / 8)
	c.Return(number(c.M.asInC(math.Mod(x, y), x, y)))
}

func unaryMath(f func(float64) float64) func(c *Call) {
	return func(c *Call) { c.Return(number(f(c.Num(1)))) }
}

func binaryMath(f func(a, b float64) float64) func(c *Call) {
	return func(c *Call) {
		x, y := c.Num(1), c.Num(2)
		c.Return(number(c.M.asInC(f(x, y), x, y)))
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
		fraction := 0.0
		if c.M.V9 {
			fraction = math.Copysign(0, x)
		}
		c.Return(x, fraction)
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
