package pick

import (
	"math"
	"slices"

	"coordd/commands/internal/handler"
	"coordd/resp"
	"coordd/store"
)

// pool is PICK's view of a set or sorted set. It is cached with the collection until
// a member, weight or mark changes, so a pick scans a slice and does no lookups. A
// restored node rebuilds it and must make the same picks.
type pool struct {
	state handler.PoolState

	// Of the members that may be picked, in the collection's order.
	names   []string
	weights []float64 // finite, > 0
	shares  []int64   // the weights as integers, see scale
	total   int64     // of the shares
	hashes  []uint64  // of the names

	drained  []string // members whose weight is not > 0, or that are marked down
	infinite bool     // a weight is +inf

	turns *rotation // nil until the first round robin
	loads *loads    // nil until the first pick with a ticket
}

// poolAt returns the pool at key, or an empty one. Set changing to write its state.
// The reply is zero on success.
func poolAt(tx *store.Tx, key string, changing bool) (*pool, resp.Reply) {
	of, refusal := handler.CollectionAt(tx, key, changing)
	switch {
	case refusal.IsError():
		return nil, refusal
	case of == nil:
		return &pool{}, resp.Reply{}
	}
	p := poolOf(of)
	if p.infinite {
		return nil, errPickWeights
	}
	return p, resp.Reply{}
}

// poolOf is the pool that is kept with a collection, or a new one.
func poolOf(of handler.Collection) *pool {
	if p, ok := of.Derived().(*pool); ok {
		return p
	}
	p := &pool{state: of}
	of.EachWeighted(func(m string, weight float64) {
		switch {
		case weight > math.MaxFloat64:
			p.infinite = true
		case weight > 0 && of.Standing(m).Mark == 0:
			p.names = append(p.names, m)
			p.weights = append(p.weights, weight)
			p.hashes = append(p.hashes, hashName(m))
		default:
			p.drained = append(p.drained, m)
		}
	})
	p.scale()
	of.Derive(p)
	return p
}

// shareBits bounds the sum of a pool's shares. Credits need the bits above
// them: see rotation.
const shareBits = 36

// scale converts weights to integer shares, whose sums are exact on every machine.
// It multiplies by the power of two that brings the sum to shareBits, so integer
// weights keep exact proportions up to a sum of 2^35. A negligible weight gets one
// share.
func (p *pool) scale() {
	largest := 0.0
	for _, w := range p.weights {
		largest = max(largest, w)
	}
	_, exponent := math.Frexp(largest)
	sum := 0.0 // normalized to avoid overflow
	for _, w := range p.weights {
		sum += math.Ldexp(w, -exponent)
	}
	_, more := math.Frexp(sum)
	p.shares = make([]int64, len(p.weights))
	p.total = 0
	for i, w := range p.weights {
		p.shares[i] = max(1, int64(math.Round(math.Ldexp(w, shareBits-exponent-more))))
		p.total += p.shares[i]
	}
}

// isEven reports whether all weights are equal.
func (p *pool) isEven() bool {
	return !slices.ContainsFunc(p.shares, func(share int64) bool { return share != p.shares[0] })
}

// without marks the excluded members (nil if none) and counts the others.
func (p *pool) without(excluded []string) (out []bool, able int) {
	able = len(p.names)
	if len(excluded) == 0 {
		return nil, able
	}
	named := make(map[string]bool, len(excluded))
	for _, m := range excluded {
		named[m] = true
	}
	for i, m := range p.names {
		if !named[m] {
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
