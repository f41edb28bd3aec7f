package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

// runHint runs the command that follows the last label in the output of coordd local, as a user who pastes it would.
func runHint(t *testing.T, l *rig.LocalCluster, label, input string) string {
	t.Helper()
	hints := regexp.MustCompile(label+`: (.*)\n`).FindAllStringSubmatch(l.Output(), -1)
	if hints == nil {
		t.Fatalf("no hint %q in\n%s", label, l.Output())
	}
	command := hints[len(hints)-1][1]
	out, diag, code, err := cluster.Run(cluster.Spec{Path: "/bin/sh", Args: []string{"-c", command}, Dir: t.TempDir()}, input, rig.ToolWithin)
	if err != nil || code != 0 {
		t.Fatalf("%s: exit code %d, %v\n%s%s", command, code, err, out, diag)
	}
	return out
}

func TestLocalHintsWorkAsPrinted(t *testing.T) {
	short.Skip(t)
	cluster.Require(t, "redis-cli", "redis-tools")
	for _, c := range []struct{ args, input, lacks string }{
		{args: "--groups 1"},
		{args: "--groups 6"},
		{args: "--groups 3 --tls -- --requirepass secret --master-name shop", input: "secret\n"},
		{args: "--sentinel-port 0 -- --cluster-enabled no", lacks: "for Cluster clients"},
		{args: "--groups 3 -- --redirect yes", lacks: "for plain clients"},
	} {
		t.Run(c.args, func(t *testing.T) {
			l := rig.StartLocal(t, spacedDir(t), portsForGroups(t), strings.Fields(c.args)...)
			for _, hint := range [][2]string{
				{"next", `OK\n$`},
				{"for plain clients", `(?m)^1$`},
				{"for Sentinel clients", `127\.0\.0\.1\n\d+\n$`},
				{"for Cluster clients", `\] 1 keys in \d masters`},
			} {
				label, want := hint[0], regexp.MustCompile(hint[1])
				if label == c.lacks {
					if strings.Contains(l.Output(), label) {
						t.Errorf("a hint %s, which cannot work:\n%s", label, l.Output())
					}
					continue
				}
				if out := runHint(t, l, label, c.input); !want.MatchString(out) {
					t.Errorf("%s: got %q, want %s", label, out, want)
				}
			}
		})
	}
}

// spacedDir returns a new directory whose name a shell needs quoted.
func spacedDir(t *testing.T) string {
	dir := filepath.Join(t.TempDir(), "Bob's files")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestLocalBringsBackAKilledNode(t *testing.T) {
	short.Skip(t)
	for _, ephemeral := range []string{"no", "yes"} {
		t.Run("ephemeral "+ephemeral, func(t *testing.T) {
			l := rig.StartLocal(t, t.TempDir(), cluster.FreePorts(t, 3), "--", "--ephemeral", ephemeral)
			l.Nodes[0].Do(t, "SET", "greeting", "hello")
			if err := syscall.Kill(l.Children[0], syscall.SIGKILL); err != nil {
				t.Fatal(err)
			}
			l.AwaitOutput(t, " back, run: ")
			runHint(t, l, "back, run", "")
			for _, n := range l.Nodes {
				cluster.Poll(t, cluster.ReadyWithin, n.Name+" to serve", func() error {
					reply, err := cluster.Do(n.Addr, "GET", "greeting")
					if reply.Str != "hello" {
						return fmt.Errorf("got %q, %v", reply.Str, err)
					}
					return nil
				})
			}
			children, err := cluster.Children(l.PID())
			if err != nil || len(children) != 3 || slices.Contains(children, l.Children[0]) {
				t.Errorf("coordd local has the children %v, and had %v (%v)", children, l.Children, err)
			}
			l.Children = children // which must end with it
		})
	}
}
