package rendezvous

import "math/bits"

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
