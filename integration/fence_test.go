package integration

import (
	"fmt"
	"strconv"
	"testing"

	"coordd/integration/cluster"
)

// fenceAndRelease locks, fences and unlocks names, and returns their tokens.
func fenceAndRelease(t *testing.T, n *cluster.Node, names int) map[string]string {
	t.Helper()
	tokens := map[string]string{}
	for i := range names {
		name := fmt.Sprint("job:", i)
		tokens[name] = strconv.FormatInt(n.Do(t, "LOCK", name, "me", "600000").Int, 10)
		n.Do(t, "FENCE", name, tokens[name], "DEL", "{"+name+"}:x")
		n.Do(t, "UNLOCK", name, "me")
	}
	return tokens
}

// awaitFenceRecords waits until exactly want of the released tokens are accepted.
func awaitFenceRecords(t *testing.T, n *cluster.Node, tokens map[string]string, want int) {
	t.Helper()
	cluster.Poll(t, cluster.ReadyWithin, "fence records", func() error {
		got := 0
		for name, token := range tokens {
			reply, err := cluster.Do(n.Addr, "FENCE", name, token, "DEL", "{"+name+"}:x")
			if err != nil {
				return err
			}
			if !reply.IsError() {
				got++
			}
		}
		if got != want {
			return fmt.Errorf("%d tokens accepted, want %d", got, want)
		}
		return nil
	})
}

func TestFenceLimitAcrossGroups(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Binary: binary(t), Args: []string{"--groups", "3", "--fence-max-released", "4"}})
	awaitFenceRecords(t, c.Nodes[1], fenceAndRelease(t, c.Nodes[0], 30), 4)

	c.Nodes[2].Do(t, "CONFIG", "SET", "fence-max-released", "11")
	tokens := fenceAndRelease(t, c.Nodes[0], 30)
	c.KillAll(t)
	c.StartAll(t)
	awaitFenceRecords(t, c.Nodes[1], tokens, 11)
	requireError(t, c.Nodes[0], "ERR CONFIG SET failed", "CONFIG", "SET", "fence-max-released", "-1")
}

func TestFenceLimitWaitsForFeatureVersion(t *testing.T) {
	t.Parallel()
	args := []string{"--max-feature-version", "1", "--fence-max-released", "2"}
	n := cluster.Start(t, cluster.Options{Binary: binary(t), Nodes: 1, Args: args}).Nodes[0]
	// The password must not be set either: later commands do not authenticate.
	requireError(t, n, "ERR CONFIG SET failed (possibly related to argument 'fence-max-released')",
		"CONFIG", "SET", "requirepass", "secret", "fence-max-released", "5")
	tokens := fenceAndRelease(t, n, 10)
	awaitFenceRecords(t, n, tokens, 10)

	n.Do(t, "CONFIG", "SET", "max-feature-version", "0")
	awaitFenceRecords(t, n, tokens, 2)
}
