package pick

import (
	"math/bits"
	"slices"

	"coordd/store"
)

// loads caches the members' ticket counts. It is reloaded when they change
// elsewhere, as when a ticket expires.
type loads struct {
	seen    uint64 // store's count of changes when they were read
	out     []int64
	passes  []int64
	strides []int64
	at      map[string]int // index of a name
}

// current returns up-to-date loads.
func (p *pool) current() *loads {
	l := p.loads
	if l == nil {
		n := len(p.names)
		l = &loads{out: make([]int64, n), passes: make([]int64, n), strides: make([]int64, n), at: make(map[string]int, n)}
		for i, m := range p.names {
			l.strides[i] = min(strideUnit/p.shares[i], maxStride)
			l.at[m] = i
		}
		p.loads = l
	} else if l.seen == p.state.Loads() {
		return l
	}
	for i, m := range p.names {
		s := p.state.Standing(m)
		l.out[i], l.passes[i] = s.Out, s.Pass
	}
	l.seen = p.state.Loads()
	return l
}

// leastLoaded chooses the member with the fewest tickets per weight. Ties, which are
// common under light load, are broken by start-time fair queueing (Goyal, Vin, Cheng
// 1996): a pick advances the member's virtual time by a stride inversely
// proportional to its share, and the earliest goes first. A virtual time is raised
// to the pool's clock, the time of the last pick, so missed turns do not accumulate.
func (p *pool) leastLoaded(out []bool) int {
	l, clock := p.current(), p.state.Clock()
	best, load, first := -1, 0.0, int64(0)
	for i, weight := range p.weights {
		if out != nil && out[i] {
			continue
		}
		ratio, turn := float64(l.out[i])/weight, l.turn(i, clock)
		if best < 0 || ratio < load || ratio == load && turn < first {
			best, load, first = i, ratio, turn
		}
	}
	return best
}

// A round of picks moves turns on by about strideUnit shares, however many
// members there are.
const (
	strideUnit = 1 << 50
	maxStride  = 1 << 40 // for negligible shares
	maxClock   = 1 << 60
)

// turn returns the virtual time of a member's next turn.
func (l *loads) turn(i int, clock int64) int64 { return max(l.passes[i]+l.strides[i], clock) }

// take issues a ticket for the chosen member, with a lifetime in ms.
func (p *pool) take(tx *store.Tx, i int, px int64) (id uint64) {
	l, clock := p.current(), p.state.Clock()
	turn := l.turn(i, clock)
	if turn > maxClock {
		p.rewind(turn)
		turn = 0
	}
	if turn != clock {
		p.state.SetClock(turn)
	}
	l.passes[i] = turn
	l.out[i]++
	m := p.names[i]
	s := p.state.Standing(m)
	s.Picks++
	s.Pass = turn
	p.state.SetStanding(m, s)
	id = tx.NextToken()
	p.state.Give(store.Ticket{ID: id, Member: m, Deadline: tx.ExpiryIn(store.LeaseClock, px).At})
	l.seen = p.state.Loads()
	return id
}

// rewind sets the clock back to 0, and the turns of all members with it, long
// before it would overflow.
func (p *pool) rewind(clock int64) {
	for _, m := range slices.Concat(p.names, p.drained) {
		s := p.state.Standing(m)
		s.Pass = max(s.Pass-clock, 0)
		p.state.SetStanding(m, s)
		if i, here := p.loads.at[m]; here {
			p.loads.passes[i] = s.Pass
		}
	}
	p.state.SetClock(0)
}

// bounded is rendezvous among the members below their load limit (Mirrokni, Thorup,
// Zadimoghaddam 2018, "Consistent hashing with bounded loads"). The limit is a
// percentage, rounded up, of a member's fair share of the eligible members' tickets,
// including the new one. The limits exceed the outstanding tickets in total, so some
// member always qualifies.
func (p *pool) bounded(subject string, percent int64) chooser {
	choose := p.rendezvous(subject)
	full := make([]bool, len(p.names))
	return func(out []bool) int {
		l, tickets, total := p.current(), int64(1), int64(0)
		for i := range p.names {
			if full[i] = out != nil && out[i]; !full[i] {
				tickets += l.out[i]
				total += p.shares[i]
			}
		}
		for i, share := range p.shares {
			full[i] = full[i] || l.out[i] >= loadLimit(percent*tickets, share, 100*total)
		}
		return choose(full)
	}
}

// loadLimit is a * share / total, rounded up; share <= total.
func loadLimit(a, share, total int64) int64 {
	high, low := bits.Mul64(uint64(a), uint64(share))
	quotient, rest := bits.Div64(high, low, uint64(total))
	if rest != 0 {
		quotient++
	}
	return int64(quotient)
}
