package cluster

import "coordd/internal/testing/testport"

// PeerOffset is how far a node's peer port lies above its client port when
// nobody says otherwise.
const PeerOffset = 10000

// FreePorts reserves n neighbouring client ports with their peer ports, as testport.Free does, and returns the first.
func FreePorts(t T, n int) int {
	t.Helper()
	return testport.Free(t, n, PeerOffset)
}
