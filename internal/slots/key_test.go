package slots

import (
	"testing"

	"pgregory.net/rapid"
)

// The table is checked against the definition: one bit at a time.
func TestCRC16BitByBit(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := string(rapid.SliceOf(rapid.Byte()).Draw(t, "s"))
		var want uint16
		for i := range 8 * len(s) {
			bit := s[i/8] >> (7 - i%8) & 1
			top := byte(want >> 15)
			want <<= 1
			if top != bit {
				want ^= 0x1021
			}
		}
		if got := crc16(s); got != want {
			t.Fatalf("crc16(%q) = %#x, want %#x", s, got, want)
		}
	})
}
