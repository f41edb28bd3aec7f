package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/testrig/cluster"
)

// Whoever joins as somebody that is there already, or with the folder of
// another cluster, is refused; and the cluster is none the worse for it.
func TestJoinRefusals(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Binary: rig.Binary(t), Nodes: 1})
	home := c.Nodes[0]
	home.Do(t, "SET", "k", "v")
	start := func(dir string, flags ...string) (string, int) {
		port := cluster.FreePorts(t, 1)
		args := append([]string{"serve", "--addr", fmt.Sprintf("127.0.0.1:%d", port),
			"--peer-addr", fmt.Sprintf("127.0.0.1:%d", port+cluster.PeerOffset), "--dir", dir}, flags...)
		_, diag, code, err := cluster.Run(cluster.Spec{Path: rig.Binary(t), Args: args}, "", refusedWithin)
		if err != nil {
			t.Errorf("coordd %s: %v\n%s", strings.Join(args, " "), err, diag)
		}
		return diag, code
	}

	t.Run("folder of another cluster", func(t *testing.T) {
		other := cluster.Start(t, cluster.Options{Binary: rig.Binary(t), Nodes: 1}).Nodes[0]
		other.Do(t, "SET", "k", "other")
		other.Stop(t)
		diag, code := start(other.Dir, "--join", home.PeerAddr)
		requireRefusal(t, diag, code, 1, "cluster")
	})
	t.Run("address of a member", func(t *testing.T) {
		diag, code := start(filepath.Join(t.TempDir(), "fresh"), "--join", home.PeerAddr+",127.0.0.1:1", "--peer-advertise", home.PeerAddr)
		requireRefusal(t, diag, code, 1, home.PeerAddr)
	})
	t.Run("copy of a member's folder", func(t *testing.T) {
		twin := filepath.Join(t.TempDir(), "twin")
		if err := os.CopyFS(twin, os.DirFS(home.Dir)); err != nil {
			t.Fatal(err)
		}
		diag, code := start(twin, "--join", home.PeerAddr)
		requireRefusal(t, diag, code, 1, "copy")
	})
	if got := home.Do(t, "GET", "k"); got.Str != "v" {
		t.Errorf("the cluster now says %q", got.Str)
	}
	home.Restart(t)
	if got := home.Do(t, "GET", "k"); got.Str != "v" {
		t.Errorf("the cluster now says %q", got.Str)
	}
}
