//go:build linux

package integration

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"

	"coordd/integration/internal/harm"
	"coordd/integration/internal/rig"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

// harmsOfEach is how often each harm is done to a folder of its own.
const harmsOfEach = 3

// A node whose files were damaged at any place either ends with one line that
// says where, or starts with all that it had; and where it does not start,
// coordd check knows why.
func TestHarm(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	r := rand.New(rand.NewPCG(seed(t), 0))
	whole := cluster.Start(t, cluster.Options{Binary: rig.Binary(t), Nodes: 1, Args: often}).Nodes[0]
	const entries = 350 // more than two snapshots, and a log behind them
	writeEntries(t, whole, "k:", entries)
	whole.Stop(t)
	for _, h := range harm.All {
		t.Run(h.Name, func(t *testing.T) {
			refused := 0
			for range harmsOfEach {
				dir := filepath.Join(t.TempDir(), "d")
				if err := copySparse(dir, whole.Dir); err != nil {
					t.Fatal(err)
				}
				what, err := h.Do(dir, r)
				if err != nil {
					t.Fatal(err)
				}
				if starts(t, dir, what, entries) {
					continue
				}
				if refused++; h.Starts {
					t.Errorf("%s: the node does not start", what)
				}
			}
			t.Logf("%d of %d refused", refused, harmsOfEach)
		})
	}
}

// starts runs a node on a folder. It must have all entries, or refuse, and then
// coordd check must find something, too.
func starts(t *testing.T, dir, what string, entries int) bool {
	t.Helper()
	_, _, checked := onFolder(t, "", "check", dir)
	c := cluster.New(t, cluster.Options{Binary: rig.Binary(t), Nodes: 1, Args: often})
	n := c.Nodes[0]
	n.Dir = dir
	n.Start(t)
	ended := false
	cluster.Poll(t, cluster.ReadyWithin, what+": an answer or an end", func() error {
		if ended = !n.Running(); ended {
			return nil
		}
		return answers(n)
	})
	if !ended {
		requireEntries(t, n, "k:", entries)
		n.Stop(t)
		return true
	}
	log := strings.TrimSpace(n.Log())
	lines := strings.Split(log, "\n")
	if code, err := n.Process().ExitCode(endsWithin); err != nil || code != 1 || !harm.Refused(lines[len(lines)-1]) {
		t.Errorf("%s: exit code %d, %v\n%s", what, code, err, log)
	}
	if checked != 1 {
		t.Errorf("%s: the node says %s\nand the check finds nothing", what, lines[len(lines)-1])
	}
	return false
}

// A harm is decided by its seed, and says so when there is nothing to damage.
func TestHarmOfNothing(t *testing.T) {
	for _, h := range harm.All {
		if what, err := h.Do(t.TempDir(), rand.New(rand.NewPCG(1, 1))); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s of nothing: %q, %v", h.Name, what, err)
		}
		if found, is := harm.Named(h.Name); !is || fmt.Sprint(found.Name) != h.Name {
			t.Errorf("%s is not found", h.Name)
		}
	}
}
