package pick

import (
	"math/bits"

	"coordd/internal/rendezvous"
	"coordd/store"
)

// loads caches the members' ticket counts and virtual times.
type loads struct {
	out     []int64
	passes  []int64
	strides []int64
}

// current returns the loads, which are read on first use.
func (p *pool) current() *loads {
	if p.loads == nil {
		n := len(p.names)
		p.loads = &loads{out: make([]int64, n), passes: make([]int64, n), strides: make([]int64, n)}
		for i := range n {
			p.readLoad(i)
		}
	}
	return p.loads
}

// readLoad updates one member's load, if loads are cached.
func (p *pool) readLoad(i int) {
	if l := p.loads; l != nil {
		s := p.state.Standing(p.names[i])
		l.out[i], l.passes[i], l.strides[i] = s.Out, s.Pass, strideOf(p.shares[i])
	}
}

func strideOf(share int64) int64 { return min(strideUnit/share, maxStride) }

// leastLoaded chooses the member with the fewest tickets per weight. Ties, which are
// common under light load, are broken by start-time fair queueing (Goyal, Vin, Cheng
// 1996): a pick advances the member's virtual time by a stride inversely
// proportional to its share, and the earliest goes first. A virtual time is raised
// to the pool's clock, the time of the last pick, so missed turns do not accumulate.
func (p *pool) leastLoaded(out []bool) int {
	l, clock := p.current(), p.state.Clock()
	n := len(p.weights)
	tickets, passes, strides := l.out[:n], l.passes[:n], l.strides[:n]
	best, load, first := -1, 0.0, int64(0)
	for i, weight := range p.weights {
		if out != nil && out[i] {
			continue
		}
		ratio, turn := 0.0, max(passes[i]+strides[i], clock)
		if tickets[i] != 0 {
			ratio = float64(tickets[i]) / weight
		}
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
	return id
}

// rewind sets the clock back to 0, and the turns of all members with it, long
// before it would overflow.
func (p *pool) rewind(clock int64) {
	p.state.EachWeighted(func(m string, _ float64) {
		s := p.state.Standing(m)
		s.Pass = max(s.Pass-clock, 0)
		p.state.SetStanding(m, s)
	})
	for i := range p.names {
		p.readLoad(i)
	}
	p.state.SetClock(0)
}

// bounded is rendezvous among the members below their load limit (Mirrokni, Thorup,
// Zadimoghaddam 2018, "Consistent hashing with bounded loads"). The limit is a
// percentage, rounded up, of a member's fair share of the eligible members' tickets,
// including the new one. The limits exceed the outstanding tickets in total, so some
// member always qualifies.
func (p *pool) bounded(subject string, percent int64) chooser {
	seed := rendezvous.Seed(subject)
	return func(out []bool) int {
		l, tickets, total := p.current(), int64(1), p.totalWithout(out)
		for i, n := range l.out {
			if out == nil || !out[i] {
				tickets += n
			}
		}
		return p.lowestScore(seed, func(i int) bool {
			return out != nil && out[i] || l.out[i] >= loadLimit(percent*tickets, p.shares[i], 100*total)
		})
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
