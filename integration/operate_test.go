package integration

import (
	"os"
	"path/filepath"
	"testing"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/testrig/cluster"
)

// SHUTDOWN ends a leader in order: the process ends well, somebody else leads,
// and what was answered is there.
func TestShutdownCommand(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Binary: rig.Binary(t)})
	leader := c.Leader(t)
	leader.Do(t, "SET", "k", "v")
	if reply, err := cluster.Do(leader.Addr, "SHUTDOWN"); err == nil {
		t.Errorf("SHUTDOWN answers %q", reply.Str)
	}
	if code, err := leader.Process().ExitCode(cluster.StopWithin); err != nil || code != 0 {
		t.Errorf("exit code %d, %v", code, err)
	}
	next := cluster.LeaderOf(t, c.Others(leader))
	if got := next.Do(t, "GET", "k").Str; got != "v" {
		t.Errorf("k is %q", got)
	}
	leader.Start(t)
	leader.WaitReady(t)
	c.RequireEqual(t, 1)
}

// CONFIG REWRITE writes what the next start reads.
func TestConfigRewrite(t *testing.T) {
	t.Parallel()
	conf := filepath.Join(t.TempDir(), "coordd.conf")
	if err := os.WriteFile(conf, []byte("# mine\ntimeout 55\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	n := cluster.Start(t, cluster.Options{Binary: rig.Binary(t), Nodes: 1, Args: []string{"--config", conf}}).Nodes[0]
	n.Do(t, "CONFIG", "SET", "timeout", "66", "slowlog-max-len", "7", "hz", "20")
	n.Do(t, "CONFIG", "REWRITE")
	content, err := os.ReadFile(conf)
	if want := "# mine\ntimeout 66\nslowlog-max-len 7\n"; err != nil || string(content) != want {
		t.Errorf("the file is %q, %v, want %q", content, err, want)
	}
	n.Restart(t)
	for name, want := range map[string]string{"timeout": "66", "slowlog-max-len": "7"} {
		if got := n.Do(t, "CONFIG", "GET", name).Elems[1].Str; got != want {
			t.Errorf("after a restart %s is %s, want %s", name, got, want)
		}
	}
}
