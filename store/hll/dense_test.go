package hll

import "testing"

func TestRaiseDenseTakesTheHigherOfEveryPair(t *testing.T) {
	const values = 1 << valueBits
	for shift := range 20 { // so that each pair is at each place of a step
		var r, other denseRegisters
		pair := func(register int) (a, b byte) {
			return byte((register + shift) % values), byte((register + shift) / values % values)
		}
		for register := range registers {
			a, b := pair(register)
			setDense(r[:], register, a)
			setDense(other[:], register, b)
		}
		raiseDense(&r, &other)
		for register := range registers {
			if a, b := pair(register); denseAt(r[:], register) != max(a, b) {
				t.Fatalf("register %d: got %d of %d and %d", register, denseAt(r[:], register), a, b)
			}
		}
	}
}
