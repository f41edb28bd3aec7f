package integration

import (
	"strconv"
	"testing"

	"coordd/internal/testing/testrig/cluster"
)

// often makes a node take a snapshot every hundred entries.
var often = []string{"--snapshot-entries", "100"}

// writeEntries makes at least n log entries: each write waits for the one
// before, so none shares its entry.
func writeEntries(t *testing.T, node *cluster.Node, prefix string, n int) {
	t.Helper()
	c := node.Dial(t)
	for i := range n {
		reply, err := c.Do("SET", prefix+strconv.Itoa(i), strconv.Itoa(i))
		if err != nil || reply.IsError() {
			t.Fatalf("write %d: %v %s", i, err, reply.Str)
		}
	}
}

func requireEntries(t *testing.T, node *cluster.Node, prefix string, n int) {
	t.Helper()
	c := node.Dial(t)
	for i := range n {
		reply, err := c.Do("GET", prefix+strconv.Itoa(i))
		if err != nil || reply.Str != strconv.Itoa(i) {
			t.Fatalf("%s: %s%d is %q %v", node.Name, prefix, i, reply.Str, err)
		}
	}
}
