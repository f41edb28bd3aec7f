package rendezvous

import (
	"math"
	"testing"

	"pgregory.net/rapid"
)

// The choices are a contract between nodes of all versions.
func TestHashIsFixed(t *testing.T) {
	for s, want := range map[string]uint64{"": 0xc3817c016ba4ff30, "a": 0x5f29c2aadd9b8527, "10.0.0.1:8080": 0x617fb5c94294a1fd} {
		if got := Hash(s); got != want {
			t.Errorf("%q hashes to %#x, want %#x", s, got, want)
		}
	}
	for h, want := range map[uint64]uint64{0: 64 << 32, 1: 64 << 32, 1 << 63: 1 << 32, math.MaxUint64: 1, 3 << 62: 1782572487} {
		if got := minusLog2(h); got != want {
			t.Errorf("minusLog2(%#x) is %d, want %d", h, got, want)
		}
	}
}

func TestMinusLog2(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		h := rapid.Uint64().Draw(t, "h")
		if rapid.Bool().Draw(t, "near the top") {
			h = math.MaxUint64 - h>>rapid.IntRange(0, 40).Draw(t, "shift")
		}
		got := float64(minusLog2(h)) / (1 << logBits)
		want := -math.Log1p(-float64(math.MaxUint64-h)/(1<<64)) / math.Ln2
		if h < 1<<63 {
			want = 64 - math.Log2(float64(h|1))
		}
		if math.Abs(got-want) > want/500+1e-9 {
			t.Errorf("minusLog2(%#x) is %v, want %v", h, got, want)
		}
	})
}
