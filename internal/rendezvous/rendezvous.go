// Package rendezvous implements weighted rendezvous hashing (Thaler and Ravishankar 1998;
// weights as in Schindelhauer and Schomaker 2005). Each member derives an
// exponentially distributed score, with its weight as the rate, from its name and
// the subject. The lowest wins. Scores are independent, so adding or removing a
// member moves only that member's subjects.
//
// All nodes and versions must agree, and so must the client packages, which choose by themselves
// during an outage. So the computation must never change. It uses integers except for one
// division, which IEEE 754 rounds deterministically.
package rendezvous

import "math"

// Seed returns what Choose needs of a subject.
func Seed(subject string) uint64 { return splitMix64(Hash(subject)) }

// Choose returns the index of the winner among the members that are not skipped, or -1 if there is
// none. The slices have one element for each member: its name, the Hash of that, and a weight above 0.
func Choose(seed uint64, names []string, hashes []uint64, weights []float64, skip func(i int) bool) int {
	best, lowest := -1, math.Inf(1)
	for i, weight := range weights {
		h := splitMix64(hashes[i] ^ seed)
		// -log2(x) > 1.44 * (1-x), which rules out most members with room for rounding.
		if float64(int64(^h>>(64-logBits))) > lowest*weight || skip(i) {
			continue
		}
		score := float64(minusLog2(h)) / weight
		if best < 0 || score < lowest || score == lowest && names[i] < names[best] {
			best, lowest = i, score
		}
	}
	return best
}

// Hash is FNV-1a (Fowler, Noll, Vo), finished with the finalizer of
// splitmix64 because its upper bits are weak.
func Hash(name string) uint64 {
	h := uint64(14695981039346656037)
	for i := range len(name) {
		h = (h ^ uint64(name[i])) * 1099511628211
	}
	return splitMix64(h)
}

// splitMix64 is one step of the splitmix64 generator.
func splitMix64(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
