package load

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

const programTimeout = time.Minute

// TimedProgram starts a program that answers each line of arguments with the seconds that its work took. The
// program stays, so that its compiler is warm. setup says how to get what it needs.
func TimedProgram(b *runner.B, cmd *exec.Cmd, setup string) (run func(args ...any) time.Duration) {
	cmd.Stderr = os.Stderr
	stdin, inErr := cmd.StdinPipe()
	stdout, outErr := cmd.StdoutPipe()
	b.Check(errors.Join(inErr, outErr, cmd.Start()))
	b.Cleanup(func() { _, _ = cmd.Process.Kill(), cmd.Wait() })
	return func(args ...any) time.Duration {
		defer time.AfterFunc(programTimeout, func() { _, _ = cmd.Process.Kill(), stdout.Close() }).Stop()
		_, _ = fmt.Fprintln(stdin, args...) // a failed write shows as a missing result
		var seconds float64
		if _, err := fmt.Fscanln(stdout, &seconds); err != nil {
			b.Fatalf("%v, which needs %s: %v", cmd, setup, err)
		}
		return time.Duration(seconds * float64(time.Second))
	}
}

// BullMQVersion names the version that the client tests have installed.
func BullMQVersion(b *runner.B) string {
	manifest := filepath.Join(b.Root, "integration", "clients", "node", "node_modules", "bullmq", "package.json")
	return "BullMQ " + strings.TrimSpace(b.Exec(cluster.Require(b, "node", "nodejs"), "-p", "require(process.argv[1]).version", manifest))
}
