package pick

import (
	"math"

	"coordd/commands/core"
)

// rotation is the state of smooth weighted round robin, nginx's algorithm
// (ngx_http_upstream_round_robin.c). Each pick raises every member's standing
// (nginx's current weight) by its share, selects the first with the highest
// standing, and lowers that by the sum of all shares. A round is one pick per unit
// of weight. Standings repeat after a round, so any window of that length gives each
// member exactly its weight.
//
// To avoid writing every standing at every pick, the store holds a credit per
// member:
//
//	standing = credit + turn * share
//
// Credits are updated only periodically. Standings sum to 0, so the turn need not be
// stored: it is -sum(credits) / sum(shares).
//
// Rounds must also be exact after a membership change; see settle.
type rotation struct {
	pool    *pool
	credits []int64
	won     []int64 // picks of each that are not written yet
	turn    int64
	every   int64 // turns between updates
	mark    int64 // of the pool's members and weights, markBits wide
	loose   bool  // a member was excluded or deferred since the last settle
}

// A stored credit packs the number, the pool's mark and the loose flag.
const (
	markBits  = 15
	wordShift = markBits + 1

	maxEvery    = 1 << 10
	maxStanding = 1 << 41 // then, |credit| < maxStanding + maxEvery<<shareBits < 1<<(63-wordShift)
)

// rotation reads the state from the store, and settles it if members or
// weights are not what they were at the last pick.
func (p *pool) rotation() *rotation {
	if p.turns != nil {
		return p.turns
	}
	n := len(p.names)
	r := &rotation{pool: p, credits: make([]int64, n), won: make([]int64, n), mark: p.mark()}
	// Pools of up to 16 members are updated at every pick. Larger ones lag to save
	// writes; a membership change in between affects only which member is next.
	r.every = min(max(int64(n)/16, 1), maxEvery)
	same, sum := true, int64(0)
	for i, m := range p.names {
		word := p.state.Standing(m).Credit
		if word == 0 {
			continue
		}
		same = same && word>>1&(1<<markBits-1) == r.mark
		r.loose = r.loose || word&1 != 0
		r.credits[i] = word >> wordShift
		sum += r.credits[i]
	}
	r.turn = -sum / p.total
	if !same || r.turn*p.total != -sum || r.turn < 0 || r.turn >= r.every {
		r.turn = 0
		if p.state.Len() > n {
			p.clearDrained()
		}
		r.settle()
	}
	p.turns = r
	return r
}

// clearDrained drops the credits of members that are out of rotation.
func (p *pool) clearDrained() {
	p.state.EachWeighted(func(m string, weight float64) {
		if s := p.state.Standing(m); s.Credit != 0 && !p.eligible(m, weight) {
			s.Credit = 0
			p.state.SetStanding(m, s)
		}
	})
}

// mark is a fingerprint of the members and weights. On a collision, about once in
// 30,000 changes, settle is skipped.
func (p *pool) mark() int64 {
	sum := uint64(0)
	for i, h := range p.hashes {
		sum += core.SplitMix64(h ^ core.SplitMix64(math.Float64bits(p.weights[i])))
	}
	return int64(core.SplitMix64(sum) >> (64 - markBits))
}

// next picks a member. Excluded members keep their standing.
func (r *rotation) next(out []bool) int {
	if out != nil {
		return r.nextLoose(out)
	}
	if r.loose {
		r.settle()
	}
	r.turn++
	best, top := 0, int64(math.MinInt64)
	for i, share := range r.pool.shares {
		if standing := r.credits[i] + r.turn*share; standing > top {
			best, top = i, standing
		}
	}
	r.credits[best] -= r.pool.total
	r.won[best]++
	if r.turn < r.every { // otherwise keep writes all members
		r.write(best)
	}
	return best
}

// together is for a command that picks several distinct members. All members gain
// standing at each pick, so the result is exact unless one is due twice, which
// cannot happen with equal weights and no exclusions. A member due twice is deferred
// and keeps its credit. It gets its weight over time if COUNT is small enough.
func (r *rotation) together() chooser {
	if r.loose && r.pool.isEven() {
		r.settle()
	}
	return r.nextOther
}

// nextOther picks a member that the command has not picked yet (out).
func (r *rotation) nextOther(out []bool) int {
	r.turn++
	best, top, highest := 0, int64(math.MinInt64), int64(math.MinInt64)
	for i, share := range r.pool.shares {
		standing := r.credits[i] + r.turn*share
		highest = max(highest, standing)
		if !out[i] && standing > top {
			best, top = i, standing
		}
	}
	r.loose = r.loose || highest > top
	r.credits[best] -= r.pool.total
	r.won[best]++
	return best
}

func (r *rotation) nextLoose(out []bool) int {
	r.loose = true
	r.turn++
	best, top, total := 0, int64(math.MinInt64), int64(0)
	for i, share := range r.pool.shares {
		if out[i] {
			r.credits[i] -= share
			continue
		}
		total += share
		if standing := r.credits[i] + r.turn*share; standing > top {
			best, top = i, standing
		}
	}
	r.credits[best] -= total
	r.won[best]++
	return best
}

// keep writes a command's changes to the store. out marks the picked or excluded
// members, and is nil for a single pick without exclusions.
func (r *rotation) keep(out []bool) {
	if r.turn >= r.every {
		r.update()
		return
	}
	for i := range out {
		if out[i] {
			r.write(i)
		}
	}
}

// update turns standings into credits.
func (r *rotation) update() {
	far := false
	for i, share := range r.pool.shares {
		r.credits[i] += r.turn * share
		far = far || r.credits[i] > maxStanding || r.credits[i] < -maxStanding
	}
	r.turn = 0
	if far { // a member was excluded many times
		r.settle()
		return
	}
	for i := range r.credits {
		r.write(i)
	}
}

func (r *rotation) write(i int) {
	word := r.credits[i] << wordShift
	if word != 0 || r.loose {
		word |= r.mark << 1
	}
	if r.loose {
		word |= 1
	}
	r.pool.state.SetCredit(r.pool.names[i], word, r.won[i])
	r.won[i] = 0
}

// settle makes the next round exact and preserves the members' order. It shifts the
// standings to sum to 0, and scales them down if one is too high.
//
// Proof of the bound: take n members whose shares sum to W and whose standings sum
// to 0. A picked member has the highest standing, at least the mean W/n, so it has
// at least W/n - W afterwards and at the end of the round. If it started below W/n,
// it lost less than W. A round changes standings by multiples of W, so it lost
// nothing. That holds for all members and the sum is still 0, so none gained either.
// Each was therefore picked exactly by its share, and the next round starts from the
// same standings.
func (r *rotation) settle() {
	n, sum := int64(len(r.credits)), int64(0)
	for i, share := range r.pool.shares {
		r.credits[i] += r.turn * share
		sum += r.credits[i]
	}
	top := int64(math.MinInt64)
	for i := range r.credits {
		r.credits[i] -= sum / n
		top = max(top, r.credits[i])
	}
	if limit := (r.pool.total - 1) / n; top > limit {
		r.drawTogether(float64(limit)/float64(top), limit)
	}
	r.level()
	r.turn, r.loose = 0, false
	for i := range r.credits {
		r.write(i)
	}
}

// drawTogether multiplies standings by a factor < 1, to limit at most.
func (r *rotation) drawTogether(factor float64, limit int64) {
	for i, c := range r.credits {
		r.credits[i] = min(int64(math.Floor(float64(c)*factor)), limit)
	}
}

// level restores a sum of 0 after rounding, by raising negative standings or
// lowering the first.
func (r *rotation) level() {
	missing := int64(0)
	for _, c := range r.credits {
		missing -= c
	}
	for i, c := range r.credits {
		lift := min(max(-c, 0), missing)
		r.credits[i] += lift
		missing -= lift
	}
}
