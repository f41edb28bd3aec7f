package node

import "testing"

// The process number that ROUTES names must be that of the next connection's ID.
func TestReportFollowsClientIDsIntoTheProcessNumber(t *testing.T) {
	const base = 77 << clientCounterBits
	for _, accepted := range []uint64{0, 1<<24 - 2, 1<<24 - 1, 1 << 24, 3<<24 + 5} {
		nextID := base + accepted + 1
		if got := 77 + new(clientReporter).report(0, 100, accepted).Carry; got != nextID>>clientCounterBits {
			t.Errorf("after %d connections: process %d, but the next ID has %d", accepted, got, nextID>>clientCounterBits)
		}
	}
}
