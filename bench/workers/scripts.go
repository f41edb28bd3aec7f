package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"coordd/bench/internal/runner"
	"coordd/internal/testing/testrig/cluster"
)

const drainTimeout = time.Minute

func nodeWorker(b *runner.B, library, addr string) drain {
	script := filepath.Join(b.Root, "bench", "workers", "worker.mjs")
	return startScript(b, exec.Command(cluster.Require(b, "node", "nodejs"), script, library, addr, payload))
}

func pythonWorker(b *runner.B, addr string) drain {
	cmd := exec.Command(cluster.Require(b, "python3", "python3"), "-B", filepath.Join(b.Root, "bench", "python", "worker.py"), addr, payload)
	cmd.Env = append(os.Environ(), "PYTHONPATH="+filepath.Join(b.Root, "client", "python", "src"))
	return startScript(b, cmd)
}

// startScript starts a program that answers each line "jobs concurrency" with the seconds that a drain took.
// It stays, so that its compiler is warm.
func startScript(b *runner.B, cmd *exec.Cmd) drain {
	cmd.Stderr = os.Stderr
	stdin, inErr := cmd.StdinPipe()
	stdout, outErr := cmd.StdoutPipe()
	b.Check(errors.Join(inErr, outErr, cmd.Start()))
	b.Cleanup(func() { _, _ = cmd.Process.Kill(), cmd.Wait() })
	return func(jobs, concurrency int) time.Duration {
		defer time.AfterFunc(drainTimeout, func() { _ = cmd.Process.Kill() }).Stop()
		_, _ = fmt.Fprintln(stdin, jobs, concurrency) // a failed write shows as a missing result
		var seconds float64
		if _, err := fmt.Fscanln(stdout, &seconds); err != nil {
			b.Fatalf("%v, which make bench-workers prepares: %v", cmd, err)
		}
		return time.Duration(seconds * float64(time.Second))
	}
}

func bullMQVersion(b *runner.B) string {
	manifest := filepath.Join(b.Root, "integration", "clients", "node", "node_modules", "bullmq", "package.json")
	return "BullMQ " + strings.TrimSpace(b.Exec(cluster.Require(b, "node", "nodejs"), "-p", "require(process.argv[1]).version", manifest))
}
