package pick

import (
	"math"
	"slices"
	"sort"
	"strings"

	"coordd/commands/internal/handler"
	"coordd/internal/rendezvous"
	"coordd/store"
)

// maxPending is the number of changes from which rebuilding a pool is cheaper than
// applying them one by one.
const maxPending = 256

// poolOf returns the up-to-date pool of a collection.
func poolOf(of handler.Collection, drains *store.Hash) *pool {
	if p, ok := of.Derived().(*pool); ok && p.drained.matches(drains) && p.catchUp(of) {
		return p
	}
	n := of.Len()
	p := &pool{state: of, before: orderOf(of), names: make([]string, 0, n), weights: make([]float64, 0, n), hashes: make([]uint64, 0, n)}
	p.drained = newDrainSet(drains)
	of.EachWeighted(func(m string, weight float64) {
		switch {
		case weight > math.MaxFloat64:
			p.infinite = append(p.infinite, m)
		case p.eligible(m, weight):
			p.names = append(p.names, m)
			p.weights = append(p.weights, weight)
			p.hashes = append(p.hashes, rendezvous.Hash(m))
		}
	})
	p.scale()
	of.Derive(p)
	return p
}

// orderOf returns the order of members of equal weight, or nil for the small encodings,
// whose order may change.
func orderOf(of handler.Collection) func(a, b string) bool {
	switch of.Encoding() {
	case "hashtable":
		return store.HashtableBefore
	case "skiplist":
		return func(a, b string) bool { return a < b }
	}
	return nil
}

func (p *pool) eligible(m string, weight float64) bool {
	return weight > 0 && p.state.Standing(m).Mark == 0 && !p.drained[m]
}

// MemberChanged implements store.MemberIndex. The work is left to the next PICK.
func (p *pool) MemberChanged(m string) {
	if p.stale = p.stale || p.before == nil || len(p.pending) == maxPending; !p.stale {
		p.pending = append(p.pending, strings.Clone(m))
	}
}

// catchUp applies the pending changes, or reports that the pool must be rebuilt.
func (p *pool) catchUp(of handler.Collection) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.stale {
		return false
	}
	if p.state != of { // the collection was copied, as after a snapshot
		p.state = of
	}
	if len(p.pending) > 0 {
		for _, m := range p.pending {
			p.refresh(m)
		}
		p.pending, p.turns = nil, nil
		p.scale()
	}
	return true
}

// refresh reads one member from the collection again.
func (p *pool) refresh(m string) {
	weight, found := p.state.Weight(m)
	p.infinite = slices.DeleteFunc(p.infinite, func(name string) bool { return name == m })
	from, to := p.scanFor(m), -1
	switch {
	case !found:
	case weight > math.MaxFloat64:
		p.infinite = append(p.infinite, m)
	case p.eligible(m, weight):
		to = p.position(m, weight)
	}
	if from >= 0 {
		p.total -= p.shares[from]
		if from < to {
			to--
		}
	}
	p.names, p.weights = move(p.names, from, to), move(p.weights, from, to)
	p.hashes, p.shares = move(p.hashes, from, to), move(p.shares, from, to)
	if l := p.loads; l != nil {
		l.out, l.passes, l.strides = move(l.out, from, to), move(l.passes, from, to), move(l.strides, from, to)
	}
	if to >= 0 {
		p.names[to], p.weights[to], p.hashes[to] = m, weight, rendezvous.Hash(m)
		p.shares[to] = shareOf(weight, p.shift)
		p.total += p.shares[to]
		p.readLoad(to)
	}
}

// move closes the slot at one index and opens one at another, for the caller to fill.
// Either may be -1, for none.
func move[T any](s []T, from, to int) []T {
	var zero T
	switch {
	case from == to:
	case from < 0:
		return slices.Insert(s, to, zero)
	case to < 0:
		return slices.Delete(s, from, from+1)
	case from < to:
		copy(s[from:to], s[from+1:])
	default:
		copy(s[to+1:], s[to:from])
	}
	return s
}

// position returns the index that a member of this weight has or would have.
func (p *pool) position(m string, weight float64) int {
	return sort.Search(len(p.names), func(i int) bool {
		return p.weights[i] > weight || p.weights[i] == weight && !p.before(p.names[i], m)
	})
}

// find returns the index of a member, or -1. It may miss one with a pending change.
func (p *pool) find(of handler.Collection, m string) int {
	if p.before == nil {
		return p.scanFor(m)
	}
	weight, _ := of.Weight(m)
	if i := p.position(m, weight); i < len(p.names) && p.names[i] == m {
		return i
	}
	return -1
}

// scanFor is find for a member whose cached weight is unknown.
func (p *pool) scanFor(m string) int {
	i := slices.Index(p.hashes, rendezvous.Hash(m))
	if i >= 0 && p.names[i] != m { // a hash collision
		return slices.Index(p.names, m)
	}
	return i
}
