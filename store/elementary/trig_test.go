package elementary

import (
	"math"
	"math/big"
	"math/rand/v2"
	"testing"
)

// exactly is far more than two doubles hold.
const exactly = 300

// bigSinCos sums the series of sine and cosine, which needs nothing else.
func bigSinCos(x *big.Float) (sine, cosine *big.Float) {
	number := func(f float64) *big.Float { return new(big.Float).SetPrec(exactly).SetFloat64(f) }
	sine, cosine = number(0), number(0)
	term := number(1)
	for n := range 120 {
		part := [...]*big.Float{cosine, sine, cosine, sine}[n%4]
		if n%4 < 2 {
			part.Add(part, term)
		} else {
			part.Sub(part, term)
		}
		term = new(big.Float).Quo(new(big.Float).Mul(term, x), number(float64(n+1)))
	}
	return sine, cosine
}

func TestSinAndCosAreTheNearestDoubles(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range samples(5000) {
		x := (r.Float64()*2 - 1) * math.Pi * math.Pow(2, -float64(r.IntN(20)))
		s, c := bigSinCos(new(big.Float).SetPrec(exactly).SetFloat64(x))
		if want, _ := s.Float64(); Sin(x) != want {
			t.Errorf("sin(%v) is %v, want %v", x, Sin(x), want)
		}
		if want, _ := c.Float64(); Cos(x) != want {
			t.Errorf("cos(%v) is %v, want %v", x, Cos(x), want)
		}
	}
}

// The arc sine is the nearest double if the sines of those half way to its
// neighbours lie on either side.
func TestAsinIsTheNearestDouble(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	sineBetween := func(a, b float64) *big.Float {
		x := new(big.Float).SetPrec(exactly).SetFloat64(a)
		x.Add(x, new(big.Float).SetFloat64(b))
		s, _ := bigSinCos(x.Quo(x, new(big.Float).SetFloat64(2)))
		return s
	}
	for i := range samples(5000) {
		x := r.Float64() * math.Pow(2, -float64(r.IntN(20)))
		if i%5 == 0 {
			x = 1 - x*0.001
		}
		a, exact := Asin(x), new(big.Float).SetFloat64(x)
		below, above := math.Nextafter(a, 0), math.Nextafter(a, 2)
		if a > 1.5707963 { // the sine hardly grows there
			continue
		}
		if sineBetween(below, a).Cmp(exact) > 0 || sineBetween(a, above).Cmp(exact) < 0 {
			t.Errorf("asin(%v) is %v, which is not the nearest", x, a)
		}
	}
	if Asin(1) != math.Pi/2 || Asin(0) != 0 {
		t.Error("the ends of asin are wrong")
	}
}

// Angles of many turns, as far as doubles go, and those next to quarter turns.
func TestManyTurns(t *testing.T) {
	const digits = 1400 // what the largest double and its turns need
	r := rand.New(rand.NewPCG(7, 8))
	for i := range 300 {
		x := math.Ldexp(1+r.Float64(), r.IntN(1023))
		if i%3 == 0 {
			x = float64(r.IntN(manyTurns)) * (math.Pi / 2)
		}
		whole := new(big.Float).SetPrec(digits).Mul(allOfPi(), big.NewFloat(2))
		turns, _ := new(big.Float).SetPrec(digits).Quo(new(big.Float).SetPrec(digits).SetFloat64(x), whole).Int(nil)
		rest := new(big.Float).SetPrec(digits).SetFloat64(x)
		rest.Sub(rest, new(big.Float).SetPrec(digits).Mul(whole, new(big.Float).SetPrec(digits).SetInt(turns)))
		s, c := bigSinCos(new(big.Float).SetPrec(exactly).Set(rest))
		same(t, "sin", x, Sin(x), s)
		same(t, "cos", x, Cos(x), c)
		same(t, "tan", -x, -Tan(x), new(big.Float).Quo(s.Neg(s), c))
	}
}

// The arc tangent is the nearest double if the tangents of those half way to
// its neighbours lie on either side; so are the arc cosine and its cosines.
func TestOtherArcsAreTheNearestDoubles(t *testing.T) {
	r := rand.New(rand.NewPCG(9, 10))
	between := func(a, b float64) *big.Float {
		x := precise(a)
		x.Add(x, precise(b))
		return x.Quo(x, precise(2))
	}
	tangent := func(x *big.Float) *big.Float { s, c := bigSinCos(x); return s.Quo(s, c) }
	cosine := func(x *big.Float) *big.Float { _, c := bigSinCos(x); return c }
	for range samples(2000) {
		x := math.Exp(r.Float64()*40 - 20)
		if a := Atan(x); a < 1.57 {
			if tangent(between(math.Nextafter(a, 0), a)).Cmp(precise(x)) > 0 || tangent(between(a, math.Nextafter(a, 2))).Cmp(precise(x)) < 0 {
				t.Errorf("atan(%v) is %v, which is not the nearest", x, a)
			}
		}
		x = r.Float64()*2 - 1
		if a := Acos(x); cosine(between(math.Nextafter(a, 0), a)).Cmp(precise(x)) < 0 || cosine(between(a, math.Nextafter(a, 4))).Cmp(precise(x)) > 0 {
			t.Errorf("acos(%v) is %v, which is not the nearest", x, a)
		}
		y := r.Float64() * 3
		if a := Atan2(y, -1); a != math.Pi-Atan(y) && math.Abs(a-(math.Pi-Atan(y))) > 5e-16 {
			t.Errorf("atan2(%v, -1) is %v", y, a)
		}
	}
}

// samples returns n, or a fifth of it under go test -short.
func samples(n int) int {
	if testing.Short() {
		return n / 5
	}
	return n
}
