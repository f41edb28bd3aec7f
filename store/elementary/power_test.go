package elementary

import (
	"math"
	"math/big"
	"math/rand/v2"
	"testing"
)

func precise(f float64) *big.Float { return new(big.Float).SetPrec(exactly).SetFloat64(f) }

// bigExp halves x until the series of e^x is short, and squares.
func bigExp(x *big.Float) *big.Float {
	const halvings = 20
	x = new(big.Float).SetMantExp(x, -halvings)
	e, term := precise(1), precise(1)
	for n := 1; n < 60; n++ {
		term = new(big.Float).Quo(new(big.Float).Mul(term, x), precise(float64(n)))
		e.Add(e, term)
	}
	for range halvings {
		e.Mul(e, e)
	}
	return e
}

// bigLog takes three steps of Newton's from what Go says.
func bigLog(x float64) *big.Float {
	l := precise(math.Log(x))
	for range 3 {
		e := bigExp(new(big.Float).Neg(l))
		l.Add(l, e.Sub(e.Mul(e, precise(x)), precise(1)))
	}
	return l
}

func nearest(f *big.Float) float64 { d, _ := f.Float64(); return d }

func same(t *testing.T, what string, x, got float64, want *big.Float) {
	t.Helper()
	if got != nearest(want) {
		t.Errorf("%s of %v is %v, want %v", what, x, got, nearest(want))
	}
}

func TestPowersAreTheNearestDoubles(t *testing.T) {
	r := rand.New(rand.NewPCG(5, 6))
	for range samples(1000) {
		x := (r.Float64()*2 - 1) * math.Ldexp(700, -r.IntN(30))
		e := bigExp(precise(x))
		back := bigExp(precise(-x))
		same(t, "exp", x, Exp(x), e)
		twice := new(big.Float).Sub(e, back)
		same(t, "sinh", x, Sinh(x), new(big.Float).Quo(twice, precise(2)))
		sum := new(big.Float).Add(e, back)
		same(t, "cosh", x, Cosh(x), new(big.Float).Quo(sum, precise(2)))
		same(t, "tanh", x, Tanh(x), twice.Quo(twice, sum))

		y := math.Exp(x)
		if r.IntN(2) == 0 {
			y = 1 + math.Ldexp(r.Float64()-0.5, -r.IntN(40))
		}
		same(t, "log", y, Log(y), bigLog(y))
		same(t, "log10", y, Log10(y), new(big.Float).Quo(bigLog(y), bigLog(10)))

		z := 600 / math.Log(y) * (r.Float64()*2 - 1)
		if l := new(big.Float).Mul(bigLog(y), precise(z)); !math.IsInf(z, 0) {
			same(t, "power", y, Pow(y, z), bigExp(l))
		}
	}
}

// What C says: where results end, and where there is none.
func TestEnds(t *testing.T) {
	inf, nan := math.Inf(1), math.NaN()
	for _, c := range []struct {
		what      string
		got, want float64
	}{
		{"exp(709.9)", Exp(709.9), inf}, {"exp(-746)", Exp(-746), 0}, {"exp(-inf)", Exp(-inf), 0}, {"exp(inf)", Exp(inf), inf},
		{"exp(0)", Exp(0), 1}, {"exp(709.7)", Exp(709.7), 1.6549840276802644e308}, {"exp(-745)", Exp(-745), 5e-324},
		{"log(0)", Log(0), -inf}, {"log(-1)", Log(-1), nan}, {"log(1)", Log(1), 0}, {"log(5e-324)", Log(5e-324), -744.4400719213812},
		{"log10(1000)", Log10(1000), 3}, {"log10(1e-300)", Log10(1e-300), -300}, {"log10(inf)", Log10(inf), inf},
		{"0^0", Pow(0, 0), 1}, {"0^-1", Pow(0, -1), inf}, {"(-2)^3", Pow(-2, 3), -8}, {"(-2)^-2", Pow(-2, -2), 0.25},
		{"(-8)^(1/3)", Pow(-8, 1.0/3), nan}, {"2^1024", Pow(2, 1024), inf}, {"(-2)^1025", Pow(-2, 1025), -inf},
		{"2^-1075", Pow(2, -1075), 0}, {"2^-1074", Pow(2, -1074), 5e-324}, {"10^308", Pow(10, 308), 1e308},
		{"3^40", Pow(3, 40), 12157665459056928801}, {"1^nan", Pow(1, nan), 1}, {"2^1e300", Pow(2, 1e300), inf},
		{"0.2^121", Pow(0.2, 121), 2.6584559915698494e-85}, {"2^-inf", Pow(2, -inf), 0},
		{"sinh(711)", Sinh(-711), -inf}, {"sinh(710)", Sinh(710), 1.1169973830808555e308}, {"sinh(-inf)", Sinh(-inf), -inf},
		{"sinh(1e300)", Sinh(1e300), inf}, {"sinh(-1e300)", Sinh(-1e300), -inf},
		{"cosh(0)", Cosh(0), 1}, {"cosh(-inf)", Cosh(-inf), inf}, {"tanh(-50)", Tanh(-50), -1}, {"tanh(inf)", Tanh(inf), 1},
		{"sin(inf)", Sin(inf), nan}, {"cos(0)", Cos(0), 1}, {"tan(-inf)", Tan(-inf), nan}, {"cos(-inf)", Cos(-inf), nan},
		{"asin(1)", Asin(1), math.Pi / 2}, {"asin(-1)", Asin(-1), -math.Pi / 2}, {"asin(1.1)", Asin(1.1), nan},
		{"acos(1)", Acos(1), 0}, {"acos(-1)", Acos(-1), math.Pi}, {"acos(2)", Acos(2), nan}, {"acos(nan)", Acos(nan), nan},
		{"atan(inf)", Atan(inf), math.Pi / 2}, {"atan(-1)", Atan(-1), -math.Pi / 4}, {"atan(1e300)", Atan(1e300), math.Pi / 2},
		{"atan2(1,-1)", Atan2(1, -1), 3 * math.Pi / 4}, {"atan2(0,-1)", Atan2(0, -1), math.Pi}, {"atan2(1e300,1e-300)", Atan2(1e300, 1e-300), math.Pi / 2},
		{"atan2(-1e-300,-1e300)", Atan2(-1e-300, -1e300), -math.Pi}, {"atan2(1,inf)", Atan2(1, inf), 0},
	} {
		if c.got != c.want && !(math.IsNaN(c.got) && math.IsNaN(c.want)) {
			t.Errorf("%s is %v, want %v", c.what, c.got, c.want)
		}
	}
}
