package upgrade

import (
	"crypto/rand"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"coordd/internal/testing/testrig/cluster"
)

// A node without requirepass keeps requiring the password that the release has stored for it.
func (b binaries) testRememberedPassword(t *testing.T) {
	t.Parallel()
	dir := writeFiles(t, map[string]string{"secret": rand.Text()})
	c := cluster.Start(t, cluster.Options{Binary: b.old, Args: []string{"--cluster-secret-file", filepath.Join(dir, "secret")}})
	configured, upgraded := c.Nodes[0], c.Nodes[1]
	awaitPassword := func() {
		t.Helper()
		cluster.Poll(t, cluster.ReadyWithin, "the password to be required", func() error {
			if reply, err := cluster.Do(upgraded.Addr, "GET", "k"); !strings.HasPrefix(reply.Str, "NOAUTH ") {
				return fmt.Errorf("GET: %v, %v", reply, err)
			}
			return nil
		})
		do(t, upgraded, "AUTH secret")
	}
	configured.Stop(t)
	configured.Env = []string{"COORDD_REQUIREPASS=secret"}
	configured.Start(t)
	awaitPassword()

	for _, n := range c.Nodes {
		n.Stop(t)
	}
	for _, n := range c.Nodes {
		n.Binary, n.Env = b.new, nil
		n.Start(t)
	}
	awaitPassword()
}
