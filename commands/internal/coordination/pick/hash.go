package pick

import (
	"math"
	"math/bits"

	"coordd/commands/internal/core"
)

// rendezvous implements weighted rendezvous hashing (Thaler and Ravishankar 1998;
// weights as in Schindelhauer and Schomaker 2005). Each member derives an
// exponentially distributed score, with its weight as the rate, from its name and
// the subject. The lowest wins. Scores are independent, so adding or removing a
// member moves only that member's subjects.
//
// All nodes and versions must agree, so the computation must never change. It uses
// integers except for one division, which IEEE 754 rounds deterministically.
func (p *pool) rendezvous(subject string) chooser {
	seed := subjectSeed(subject)
	return func(out []bool) int {
		return p.lowestScore(seed, func(i int) bool { return out != nil && out[i] })
	}
}

func subjectSeed(subject string) uint64 { return core.SplitMix64(hashName(subject)) }

// lowestScore returns the winner among the members that are not skipped.
func (p *pool) lowestScore(seed uint64, skip func(i int) bool) int {
	best, lowest := -1, math.Inf(1)
	for i, weight := range p.weights {
		h := core.SplitMix64(p.hashes[i] ^ seed)
		// -log2(x) > 1.44 * (1-x), which rules out most members with room for rounding.
		if float64(int64(^h>>(64-logBits))) > lowest*weight || skip(i) {
			continue
		}
		score := float64(minusLog2(h)) / weight
		if best < 0 || score < lowest || score == lowest && p.names[i] < p.names[best] {
			best, lowest = i, score
		}
	}
	return best
}

// hashName is FNV-1a (Fowler, Noll, Vo), finished with the finalizer of
// splitmix64 because its upper bits are weak.
func hashName(s string) uint64 {
	h := uint64(14695981039346656037)
	for i := range len(s) {
		h = (h ^ uint64(s[i])) * 1099511628211
	}
	return core.SplitMix64(h)
}

const (
	logBits      = 32 // fractional bits
	logTableBits = 8
)

// logTable[i] is log2(1 + i/256), with logBits fractional bits.
var logTable = makeLogTable()

// makeLogTable computes logarithms digit by digit: squaring a number doubles
// its logarithm, so a digit is 1 if the square is 2 or more, which is halved then.
func makeLogTable() (table [1<<logTableBits + 1]uint64) {
	const point = 62
	for i := range table[:1<<logTableBits] {
		x := uint64(1)<<point + uint64(i)<<(point-logTableBits)
		for range logBits {
			high, low := bits.Mul64(x, x)
			x = high<<(64-point) | low>>point
			table[i] <<= 1
			if x>>(point+1) != 0 {
				table[i]++
				x >>= 1
			}
		}
	}
	table[1<<logTableBits] = 1 << logBits
	return table
}

// minusLog2 returns -log2(h / 2^64) with logBits fractional bits, and never 0. It
// interpolates linearly in logTable. The error is at most 1 in 500 for large h,
// which gives the winning scores.
func minusLog2(h uint64) uint64 {
	h |= 1
	zeros := bits.LeadingZeros64(h)
	fraction := h << zeros << 1
	i := fraction >> (64 - logTableBits)
	between := fraction << logTableBits >> 32
	log := logTable[i] + (logTable[i+1]-logTable[i])*between>>32
	return uint64(zeros+1)<<logBits - log
}
