package pick

import (
	"fmt"
	"math"
	"testing"

	"pgregory.net/rapid"

	"coordd/commands/internal/handler"
	"coordd/internal/rendezvous"
	"coordd/store"
)

// Weights of any size are scaled, and tiny ones are not lost.
func TestPickScale(t *testing.T) {
	for _, c := range []struct {
		weights []float64
		want    []int64 // proportions
	}{
		{[]float64{1, 2, 3}, []int64{1, 2, 3}},
		{[]float64{0.1, 0.1, 0.1}, []int64{1, 1, 1}},
		{[]float64{0.25, 0.5, 7}, []int64{1, 2, 28}},
		{[]float64{1 << 34, 1, 3}, []int64{1 << 34, 1, 3}},
		{[]float64{math.MaxFloat64, math.MaxFloat64, math.MaxFloat64 / 2}, []int64{2, 2, 1}},
		{[]float64{5e-324, 5e-324, 1e-323}, []int64{1, 1, 2}},
	} {
		p := pool{weights: c.weights}
		p.scale()
		unit := p.shares[0] / c.want[0]
		for i, share := range p.shares {
			if share != unit*c.want[i] {
				t.Errorf("%v: shares %v, want them as %v", c.weights, p.shares, c.want)
				break
			}
		}
	}
	p := pool{weights: []float64{1e300, 1}}
	if p.scale(); p.shares[1] != 1 || p.total >= 1<<shareBits+2 {
		t.Errorf("shares %v", p.shares)
	}
}

// Whoever is left out of ever so many picks keeps its standing within bounds.
func TestRoundRobinStandingsStayBounded(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		p := pool{state: noPoolState{}}
		for i := range rapid.IntRange(2, 20).Draw(t, "members") {
			p.names = append(p.names, fmt.Sprint(i))
			p.weights = append(p.weights, rapid.Float64Range(0.001, 1000).Draw(t, "weight"))
			p.hashes = append(p.hashes, rendezvous.Hash(fmt.Sprint(i)))
		}
		p.scale()
		r := p.rotation()
		for range rapid.IntRange(1, 300).Draw(t, "picks") {
			out := make([]bool, len(p.names))
			for i := range out {
				out[i] = rapid.Bool().Draw(t, "out")
			}
			out[0] = false
			if rapid.Bool().Draw(t, "far") { // further than picks can take it here
				r.credits[0] += maxStanding
				r.credits[1] -= maxStanding
			}
			if rapid.Bool().Draw(t, "together") {
				r.nextOther(out)
			} else {
				r.next(out)
			}
			r.keep(out)
			sum := r.turn * p.total
			for i, c := range r.credits {
				sum += c
				if c<<wordShift>>wordShift != c {
					t.Fatalf("credit %d of %d does not fit its word", c, i)
				}
			}
			if sum != 0 {
				t.Fatalf("the standings sum up to %d", sum)
			}
		}
	})
}

// noPoolState stands in for a collection that nobody else has picked from.
type noPoolState struct{ handler.Collection }

func (noPoolState) Len() int                           { return 0 }
func (noPoolState) Standing(string) (s store.Standing) { return s }
func (noPoolState) SetStanding(string, store.Standing) {}
func (noPoolState) SetCredit(string, int64, int64)     {}
