package pick

import (
	"fmt"
	"math"
	"testing"

	"coordd/internal/rendezvous"
	"coordd/internal/testing/short"
)

const subjects = 100_000

// aPool is a pool as it comes out of a collection, without one.
func aPool(weights map[string]float64, order []string) *pool {
	p := &pool{state: noPoolState{}}
	for _, m := range order {
		p.names = append(p.names, m)
		p.weights = append(p.weights, weights[m])
		p.hashes = append(p.hashes, rendezvous.Hash(m))
	}
	p.scale()
	return p
}

func choices(p *pool, format string) []string {
	chosen := make([]string, subjects)
	for i := range chosen {
		chosen[i] = p.names[p.rendezvous(fmt.Sprintf(format, i))(nil)]
	}
	return chosen
}

// Shares follow weights, and a member that leaves moves its own subjects only.
func TestHashSharesAndMoves(t *testing.T) {
	short.Skip(t)
	for _, c := range []struct {
		member, subject string // formats
		weights         []float64
	}{
		{"%d", "%d", []float64{1, 1, 1, 1, 1, 1, 1, 1, 1, 1}},
		{"node-%d", "user:%d", []float64{1, 1, 1, 1, 1, 1, 1, 1, 1, 1}},
		{"10.0.0.%d:8080", "{tag}:%08x:session", []float64{1, 2, 3, 4, 5, 6, 7, 8, 9, 10}},
		{"node-%d", "node-%d", []float64{1, 1, 1, 1, 1, 2, 2, 2, 2, 2}},
		{"%x", "%020d", []float64{0.5, 0.5, 0.5, 0.5, 0.5, 0.5, 0.5, 0.5, 0.5, 5}},
	} {
		weights, order, sum := map[string]float64{}, []string{}, 0.0
		for i, w := range c.weights {
			m := fmt.Sprintf(c.member, i)
			weights[m] = w
			order = append(order, m)
			sum += w
		}
		before, counts := choices(aPool(weights, order), c.subject), map[string]int{}
		for _, m := range before {
			counts[m]++
		}
		for m, w := range weights {
			want := subjects * w / sum
			// 5 %, or what chance does to a small share.
			if room := max(0.05*want, 4*math.Sqrt(want)); math.Abs(float64(counts[m])-want) > room {
				t.Errorf("%s has %d subjects, its share is %.0f (%v)", m, counts[m], want, weights)
			}
		}
		for gone := range 3 {
			var rest []string
			for i, m := range order {
				if i != gone {
					rest = append([]string{m}, rest...) // nor does the order matter
				}
			}
			for i, m := range choices(aPool(weights, rest), c.subject) {
				if m != before[i] && before[i] != order[gone] {
					t.Fatalf("subject %d moved from %s to %s when %s left", i, before[i], m, order[gone])
				}
			}
		}
	}
}
