package runner

import (
	"bytes"
	"context"
	"os/exec"
	"path/filepath"
	"time"

	"coordd/internal/testing/testrig/cluster"
)

// execLimit is the longest that a load generator or a tool may run.
const execLimit = 5 * time.Minute

// Build compiles a program as for a release, and returns its path. module is relative to the root.
func (b *B) Build(module, program string) string {
	binary := filepath.Join(b.TempDir(), filepath.Base(filepath.Join(module, program)))
	b.Check(cluster.BuildProgram(filepath.Join(b.Root, module), program, binary, "-trimpath", "-ldflags=-s -w"))
	return binary
}

// Exec runs a program that must succeed, and returns its standard output.
func (b *B) Exec(program string, args ...string) string {
	ctx, cancel := context.WithTimeout(b.ctx, execLimit)
	defer cancel()
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		b.Fatalf("%s: %v: %s%s", filepath.Base(program), err, out[max(0, len(out)-500):], &stderr)
	}
	return string(out)
}
