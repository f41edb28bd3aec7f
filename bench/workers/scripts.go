package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"coordd/bench/internal/load"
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
func startScript(b *runner.B, cmd *exec.Cmd) drain {
	run := load.TimedProgram(b, cmd, "make bench-workers")
	return func(jobs, concurrency int) time.Duration { return run(jobs, concurrency) }
}
