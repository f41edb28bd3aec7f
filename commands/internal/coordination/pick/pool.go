package pick

import (
	"math"
	"slices"
	"sync"

	"coordd/commands/internal/handler"
	"coordd/resp"
	"coordd/store"
)

// pool is PICK's view of a set or sorted set. It is cached with the collection and
// follows its changes (index.go), so a pick scans a slice and does no lookups. A
// restored node rebuilds it and must make the same picks.
type pool struct {
	state   handler.Collection
	before  func(a, b string) bool // see orderOf
	drained drainSet               // that it was built for

	mu      sync.Mutex // lets only the first of several concurrent views run catchUp
	pending []string   // members changed since then
	stale   bool       // the pool must be rebuilt

	// Of the members that may be picked, in the collection's order.
	names   []string
	weights []float64 // finite, > 0
	shares  []int64   // the weights as integers, see scale
	total   int64     // of the shares
	hashes  []uint64  // of the names

	shift    int      // a share is weight * 2^shift
	infinite []string // members whose weight is +inf

	turns *rotation // nil until the first round robin
	loads *loads    // nil until the first pick with a ticket
}

// poolAt returns the pool at key, or an empty one. Set changing to write its state.
// The reply is zero on success.
func poolAt(tx *store.Tx, key string, drains *store.Hash, changing bool) (*pool, resp.Reply) {
	of, refusal := handler.CollectionAt(tx, key, changing)
	switch {
	case refusal.IsError():
		return nil, refusal
	case of == nil:
		return &pool{}, resp.Reply{}
	}
	p := poolOf(of, drains)
	if len(p.infinite) > 0 {
		return nil, errPickWeights
	}
	return p, resp.Reply{}
}

// shareBits bounds the sum of a pool's shares. Credits need the bits above
// them: see rotation.
const shareBits = 36

// scale converts weights to integer shares, whose sums are exact on every machine.
// It multiplies by the power of two that brings the sum to shareBits, so integer
// weights keep exact proportions up to a sum of 2^35. A negligible weight gets one
// share.
func (p *pool) scale() {
	// Each share is off by at most 1, so a total well within range proves the shift right.
	if margin := 2 * int64(len(p.weights)); p.total > 1<<(shareBits-1)+margin && p.total < 1<<shareBits-margin {
		return
	}
	largest := 0.0
	for _, w := range p.weights {
		if w > largest {
			largest = w
		}
	}
	_, exponent := math.Frexp(largest)
	_, more := math.Frexp(scaledSum(p.weights, -exponent)) // normalized to avoid overflow
	shift := shareBits - exponent - more
	if p.shares == nil {
		p.shares = make([]int64, len(p.weights))
	} else if shift == p.shift {
		return
	}
	p.shift, p.total = shift, 0
	var share, stride int64
	for i, w := range p.weights {
		if i == 0 || w != p.weights[i-1] {
			share = shareOf(w, shift)
			stride = strideOf(share)
		}
		p.shares[i] = share
		p.total += share
		if p.loads != nil {
			p.loads.strides[i] = stride
		}
	}
}

// scaledSum adds up weight * 2^exponent, in order.
func scaledSum(weights []float64, exponent int) (sum float64) {
	factor := math.Ldexp(1, exponent)
	if math.IsInf(factor, 0) {
		for _, w := range weights {
			sum += math.Ldexp(w, exponent)
		}
		return sum
	}
	for _, w := range weights {
		sum += float64(w * factor) // the conversion prevents a fused multiply-add
	}
	return sum
}

// shareOf saturates for a new weight that is too large for the shift, until scale runs.
func shareOf(weight float64, shift int) int64 {
	return max(1, int64(math.Round(min(math.Ldexp(weight, shift), 2<<shareBits))))
}

// isEven reports whether all weights are equal.
func (p *pool) isEven() bool {
	return !slices.ContainsFunc(p.shares, func(share int64) bool { return share != p.shares[0] })
}

// without marks the excluded members (nil if none) and counts the others.
func (p *pool) without(excluded []string) (out []bool, able int) {
	able = len(p.names)
	for _, m := range excluded {
		i := p.find(p.state, m)
		if i < 0 || out != nil && out[i] {
			continue
		}
		if out == nil {
			out = make([]bool, len(p.names))
		}
		out[i] = true
		able--
	}
	return out, able
}
