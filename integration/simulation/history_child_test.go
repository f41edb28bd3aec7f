package simulation

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// These begin the lines by which a history reports to its parent.
const (
	failurePrefix = "failure: "
	missedPrefix  = "not hit: "
)

// plainCluster fixes the choices of a history that is meant to be quick.
const plainCluster = "nodes=3 replicas=0 version=latest reads=quorum leave-on-shutdown=no remove-dead-after=no"

// childResult is how a history has ended.
type childResult struct {
	spec, output string
	err          error
}

// runChild runs a history in a process of its own, so that a panic or a deadlock ends only that one.
// It gets one thread, which is faster, and makes it more likely that a seed repeats its failure.
func runChild(ctx context.Context, binary, spec string, env ...string) childResult {
	cmd := exec.CommandContext(ctx, binary, "-test.run=^TestHistory$", "-test.timeout=20m")
	if dir := flag.Lookup("test.gocoverdir").Value.String(); dir != "" && binary == os.Args[0] {
		cmd.Args = append(cmd.Args, "-test.gocoverdir="+dir)
	}
	cmd.Env = append(append(os.Environ(), "GOMAXPROCS=1", "GOGC=400", historyVariable+"="+spec), env...)
	out, err := cmd.CombinedOutput()
	return childResult{spec, string(out), err}
}

func (r childResult) lines(prefix string) (found []string) {
	for line := range strings.Lines(r.output) {
		if rest, ok := strings.CutPrefix(line, prefix); ok {
			found = append(found, strings.TrimSpace(rest))
		}
	}
	return found
}

func (r childResult) String() string {
	return fmt.Sprintf("%s\n%v; to run it again: make simulate HISTORY='%s'", r.output, r.err, r.spec)
}

func environmentNumber(t *testing.T, name string, fallback float64) float64 {
	n, err := strconv.ParseFloat(cmp.Or(os.Getenv(name), fmt.Sprint(fallback)), 64)
	if err != nil || n < 0 {
		t.Fatalf("%s is %q, which is not a positive number", name, os.Getenv(name))
	}
	return n
}

// TestHistories runs random histories: a fixed number, or for COORDD_SIMULATE_MINUTES.
func TestHistories(t *testing.T) {
	t.Parallel()
	first := uint64(environmentNumber(t, "COORDD_SEED", float64(time.Now().Unix()*1000)))
	count, workers := uint64(8), 1
	if testing.Short() {
		count = 2
	}
	minutes := environmentNumber(t, "COORDD_SIMULATE_MINUTES", 0)
	if minutes > 0 {
		count, workers = 0, runtime.GOMAXPROCS(0)
	}
	end := time.Now().Add(time.Duration(minutes * float64(time.Minute)))
	fixed := os.Getenv(historyVariable)
	if strings.Contains(fixed, "seed=") {
		count, end, workers = 1, time.Time{}, 1
	}

	var started atomic.Uint64
	var running sync.WaitGroup
	var done atomic.Int64
	for range workers {
		running.Go(func() {
			for n := started.Add(1); n <= count || time.Now().Before(end); n = started.Add(1) {
				result := runChild(t.Context(), os.Args[0], strings.TrimSpace(fmt.Sprint("seed=", first+n-1, " ", fixed)))
				if result.err != nil {
					t.Error(result)
				} else if count == 1 {
					t.Log(result.output)
				}
				done.Add(1)
			}
		})
	}
	running.Wait()
	t.Logf("%d histories from seed %d on", done.Load(), first)
}
