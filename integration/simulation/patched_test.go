package simulation

import (
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"strings"
	"sync"
	"testing"

	"coordd/integration/internal/build"
)

// patched compiles tests with the planted bugs and the small thresholds, which environment variables turn on.
var patched patchedBuild

type patchedBuild struct {
	mu  sync.Mutex // guards dir, and is held while compiling
	dir string     // of the binaries; "" before the first
}

func TestMain(m *testing.M) {
	debug.SetGCPercent(400) // simulated clusters make much garbage, and keep little
	m.Run()
	if err := os.RemoveAll(patched.dir); err != nil {
		log.Print(err)
	}
}

// writeOverlay returns the argument of go build -overlay. It fails if an edit no longer applies.
func writeOverlay(t *testing.T) string {
	overlay, err := build.WriteOverlay(build.Current(t).Root, t.TempDir(), plantedPatch(), thresholdPatch())
	if err != nil {
		t.Fatal(err)
	}
	return overlay
}

// binary returns the test binary of a package, which it compiles on first use.
func (b *patchedBuild) binary(t *testing.T, pkg string) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.dir == "" {
		var err error
		if b.dir, err = os.MkdirTemp("", "coordd-patched-"); err != nil {
			t.Fatal(err)
		}
	}
	binary := filepath.Join(b.dir, strings.ReplaceAll(pkg, "/", "_")+".test")
	if _, err := os.Stat(binary); err == nil {
		return binary
	}
	cmd := exec.CommandContext(t.Context(), "go", "test", "-c", "-vet=off", "-overlay", writeOverlay(t), "-o", binary, "./"+pkg)
	cmd.Dir = build.Current(t).Root
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("compiling %s: %v\n%s", pkg, err, out)
	}
	return binary
}
