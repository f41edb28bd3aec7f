package simulation

import (
	"fmt"
	"testing"
	"time"

	"coordd/integration/internal/sim"
	"coordd/internal/testing/testrig/cluster"
)

// fenceAndRelease locks, fences and unlocks some names, and returns the FENCE commands.
func fenceAndRelease(t *testing.T, n *cluster.Node, names int) (fences []string) {
	for i := range names {
		token := expect(t, n, fmt.Sprintf("LOCK job:%d me 600000", i), ":...").Int
		fences = append(fences, fmt.Sprintf("FENCE job:%d %d DEL {job:%[1]d}:x", i, token))
		expect(t, n, fences[i], ":0")
		expect(t, n, fmt.Sprintf("UNLOCK job:%d me", i), ":1")
	}
	return fences
}

// requireFenceRecords checks how many released tokens are still accepted after the next trim.
func requireFenceRecords(t *testing.T, n *cluster.Node, fences []string, want int) {
	t.Helper()
	time.Sleep(2 * time.Second)
	got := 0
	for _, fence := range fences {
		if !expect(t, n, fence, "...").IsError() {
			got++
		}
	}
	if got != want {
		t.Errorf("%d tokens are accepted, want %d", got, want)
	}
}

func TestFenceLimitAcrossGroups(t *testing.T) {
	simulate(t, 3, "--groups 3 --fence-max-released 4", func(t *testing.T, c *sim.Cluster) {
		requireFenceRecords(t, c.Nodes[1], fenceAndRelease(t, c.Nodes[0], 30), 4)
		expect(t, c.Nodes[2], "CONFIG SET fence-max-released 11", "OK")
		fences := fenceAndRelease(t, c.Nodes[0], 30)
		c.KillAll(t)
		c.StartAll(t)
		requireFenceRecords(t, c.Nodes[1], fences, 11)
		expect(t, c.Nodes[0], "CONFIG SET fence-max-released -1", "-ERR CONFIG SET failed...")
	})
}
