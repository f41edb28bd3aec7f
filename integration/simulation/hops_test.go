package simulation

import (
	"testing"
	"time"

	"coordd/integration/internal/sim"
)

// hopTime is the round trip between nodes. It dwarfs all else, so simulated time counts round trips.
const hopTime = 40 * time.Millisecond

func requireHops(t *testing.T, what string, most float64, f func()) {
	t.Helper()
	began := time.Now()
	f()
	if hops := float64(time.Since(began)) / float64(hopTime); hops > most {
		t.Errorf("%s took %.1f round trips between nodes, want at most %.1f", what, hops, most)
	}
}

func TestPopAcrossGroupsTakesFewHops(t *testing.T) {
	simulate(t, 3, "--groups 3", func(t *testing.T, c *sim.Cluster) {
		awaitSpreadLeaders()
		setRoundTrips(c, hopTime)
		keys := keysOfGroups(3)
		pop := "BRPOP " + keys[0] + " " + keys[1] + " " + keys[2] + " 1"
		for _, n := range c.Nodes {
			conn := connect(t, n)
			for _, key := range keys {
				conn.expect("LPUSH "+key+" job", ":1")
			}
			for _, key := range keys {
				time.Sleep(4 * hopTime) // no earlier entry is under way
				requireHops(t, pop, 4.5, func() { conn.expect(pop, "["+key+" job]") })
			}
		}
	})
}
