package system

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"coordd/bench/internal/runner"
	"coordd/internal/testing/testrig/cluster"
)

func TestNumberAfter(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte("4711 (redis (7) server) S 1\nVmRSS:\t 12 kB\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	got := fmt.Sprint(numberAfter(path, "", 0), numberAfter(path, ")", 1), numberAfter(path, "VmRSS:", 0),
		numberAfter(path, ")", 0), numberAfter(path, ")", 9), numberAfter(path, "VmHWM:", 0), numberAfter(path+"x", "", 0))
	if want := "4711 1 12 NaN NaN NaN NaN"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// The child works until the kernel reports 30 hundredths of a second for it. Its parent only waits.
func TestCPUTimeIncludesEndedChildren(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("needs /proc")
	}
	const work = "while read -r _ _ _ _ _ _ _ _ _ _ _ _ _ user system _ </proc/self/stat && [ $((user + system)) -lt 30 ]; do :; done"
	n := &Node{Proc: cluster.Spawn(t, cluster.Spec{Path: "sh", Args: []string{"-c", "(" + work + "); exec sleep 60"}}, filepath.Join(t.TempDir(), "output"))}
	cluster.Poll(t, time.Minute, "300 ms of CPU time", func() error {
		if used := n.CPUMicros(); !(used >= 300_000) {
			return fmt.Errorf("%v us", used)
		}
		return nil
	})
}

func TestAServerThatEndsFailsThePart(t *testing.T) {
	t.Setenv("COORDD_ARTIFACTS", t.TempDir())
	for binary, want := range map[string]string{"false": "has ended", "/no/such/program": "no such file"} {
		for _, setup := range []Setup{Coordd(1), Redis(0)} {
			setup.Binary = binary
			if _, failures := runner.Try(t.Context(), runner.Options{}, func(b *runner.B) { setup.Start(b) }); !strings.Contains(failures, want) {
				t.Errorf("%s as %s: failures %q, want %q", binary, setup.Name, failures, want)
			}
		}
	}
}
