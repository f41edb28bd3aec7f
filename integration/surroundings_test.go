package integration

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

// As in the image, whose working directory is the volume of Redis, and whose COORDD_DIR is inside that.
func TestAFirstStartLooksWhereRedisWould(t *testing.T) {
	t.Parallel()
	volume := t.TempDir()
	if err := os.WriteFile(filepath.Join(volume, "dump.rdb"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	addr := cluster.New(t, cluster.Options{Binary: rig.Binary(t), Nodes: 1}).Nodes[0].Addr
	ownDir := []string{"COORDD_DIR=" + filepath.Join(volume, "node")}
	for _, c := range []struct {
		workingDir, config string
		env                []string
	}{
		{workingDir: volume},
		{workingDir: volume, env: ownDir},
		{workingDir: t.TempDir(), env: ownDir, config: "dir " + volume},
	} {
		spec := cluster.Spec{Path: rig.Binary(t), Args: []string{"-", "--addr", addr}, Dir: c.workingDir, Env: c.env}
		if _, stderr, code, err := cluster.Run(spec, c.config, cluster.ReadyWithin); code != 1 || !strings.Contains(stderr, "coordd import") {
			t.Errorf("%+v: exit code %d (%v): %s", c, code, err, stderr)
		}
	}
}

func TestANodeOutlivesTheReaderOfItsLog(t *testing.T) {
	t.Parallel()
	n := cluster.New(t, cluster.Options{Binary: rig.Binary(t), Nodes: 1}).Nodes[0]
	reader, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	reader.Close()
	defer writer.Close()
	node := exec.CommandContext(t.Context(), rig.Binary(t), "--addr", n.Addr, "--dir", n.Dir)
	node.Stdout, node.Stderr = writer, writer
	if err := node.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = node.Wait() }) // the context has killed it
	cluster.Poll(t, cluster.ReadyWithin, "a write", func() error {
		_, err := n.Try("SET", "k", "v")
		return err
	})
	if info := n.Do(t, "INFO", "stats").Str; strings.Contains(info, "dropped_log_lines:0") || !strings.Contains(info, "dropped_log_lines:") {
		t.Errorf("no line is counted as dropped:\n%s", info)
	}
}

func TestAFrozenMachineDoesNotBlameTheNetwork(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Binary: rig.Binary(t), Args: []string{"--groups", "3"}})
	for _, n := range c.Nodes {
		n.Pause(t)
	}
	time.Sleep(16 * time.Second) // longer than any wait before such a warning
	for _, n := range c.Nodes {
		n.Resume(t)
	}
	time.Sleep(2 * time.Second)
	for _, n := range c.Nodes {
		for _, blame := range []string{"network", "cannot connect", "unreachable"} {
			if strings.Contains(n.Log(), blame) {
				t.Errorf("%s has logged %q:\n%s", n.Name, blame, n.Log())
			}
		}
	}
}
