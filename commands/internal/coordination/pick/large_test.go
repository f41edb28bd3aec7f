package pick_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"testing"

	"coordd/internal/features"
	"coordd/internal/testing/short"
)

// largePool has n members with weights from 1 to heaviest.
func largePool(t *testing.T, n, heaviest int) (*picker, map[string]int) {
	p, weights := newPicker(t), map[string]int{}
	for i := range n {
		m := fmt.Sprint("m", i)
		weights[m] = 1 + i%heaviest
		p.do("ZADD", "pool", strconv.Itoa(weights[m]), m)
	}
	return p, weights
}

func TestUpdatedPoolMatchesRebuiltPool(t *testing.T) {
	short.Skip(t)
	const steps = 2000
	for _, version := range []int{features.V1, features.V2} {
		for _, add := range [][]string{{"SADD", "pool"}, {"ZADD", "pool", "2"}} {
			p, rng := newPicker(t), rand.New(rand.NewPCG(1, 2))
			p.steady.Engine.SetFeatureVersion(version)
			p.fresh = p.steady.Restored()
			for i := range 160 {
				p.do(append(add, fmt.Sprint("m", i))...)
			}
			for step := range steps {
				p.do(randomPoolCommand(rng, step)...)
				if p.now++; step%8 == 0 {
					if p.steady.Engine.Hash() != p.fresh.Engine.Hash() {
						t.Fatalf("version %d, %s: the nodes differ at step %d", version, add[0], step)
					}
					p.fresh = p.steady.Restored()
				}
			}
		}
	}
}

func randomPoolCommand(rng *rand.Rand, step int) []string {
	m := fmt.Sprint("m", rng.IntN(200))
	weight := []string{"0", "0.1", "1", "2", "3", "500", "1e300", "inf"}
	commands := [][]string{
		{"SADD", "pool", m, m + "0"}, {"SREM", "pool", m}, {"ZREM", "pool", m},
		{"ZADD", "pool", weight[rng.IntN(6)], m, weight[rng.IntN(8)], "extreme"},
		{"PEXPIREMEMBER", "pool", m, "900"}, {"PICKMARK", "pool", m, "DOWN", "PX", "20"},
		{"PICKDONE", "pool", strconv.Itoa(rng.IntN(step + 1))},
		{"PICK", "pool"}, {"PICK", "pool", "COUNT", "3"}, {"PICK", "pool", "EXCLUDE", "2", m, m},
		{"PICK", "pool", "RANDOM"}, {"PICK", "pool", "HASH", m},
		{"PICK", "pool", "LEAST", "PX", "300", "COUNT", "12"}, {"PICK", "pool", "HASH", m, "BOUND", "100", "PX", "50"},
	}
	return commands[rng.IntN(len(commands))]
}

// The total weight crosses a power of two at every change, which rescales the shares.
func TestLargeRoundRobinIsExactUnderChurn(t *testing.T) {
	p, weights := largePool(t, 170, 2)
	var picks []string
	for i := range 1000 {
		p.do("ZADD", "pool", strconv.Itoa(i%2*3), "flapping")
		if m := p.plain(); m != "flapping" {
			picks = append(picks, m)
		}
		p.do("PICK", "pool", "EXCLUDE", "1", "m0")
	}
	exact(t, weights, picks)
}

func TestLargeRoundRobinWithOptionsIsFair(t *testing.T) {
	for _, options := range [][]string{{"COUNT", "3"}, {"COUNT", "1", "EXCLUDE", "1", "m0"}} {
		p, weights := largePool(t, 150, 1)
		weights["heavy"] = 50 // often due twice within three picks
		if len(options) > 2 {
			weights["m0"], weights["heavy"] = 0, 51
		}
		p.do("ZADD", "pool", strconv.Itoa(weights["heavy"]), "heavy")
		const rounds = 15
		counts := map[string]int{}
		for n := 0; n < rounds*200; {
			for _, m := range p.do(append([]string{"PICK", "pool"}, options...)...).Elems {
				counts[m.Str]++
				n++
			}
		}
		for m, w := range weights {
			if math.Abs(float64(counts[m]-rounds*w)) > float64(min(4*w, 5)) {
				t.Errorf("%v: %s was picked %d times, want %d", options, m, counts[m], rounds*w)
			}
		}
	}
}
