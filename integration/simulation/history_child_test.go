package simulation

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"runtime"
	"slices"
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
const plainCluster = "nodes=3 replicas=0 version=latest reads=quorum leave-on-shutdown=no remove-dead-after=no small-thresholds=no"

// everyThreshold fixes the choices of a history that crosses each of the server's thresholds.
const everyThreshold = "nodes=3 groups=2 workloads=jobs,expiry-bursts,holders,watches small-thresholds=yes"

// childResult is how a history has ended.
type childResult struct {
	spec, output string
	err          error
}

// runChild runs a history in a process of its own, so that a panic or a deadlock ends only that one.
// It gets one thread, which is faster, and makes it more likely that a seed repeats its failure.
// bug names a planted bug, or is empty.
func runChild(t *testing.T, spec, bug string) childResult {
	s, err := newShape(spec)
	if err != nil {
		t.Fatal(err)
	}
	binary := os.Args[0]
	if bug != "" || s.smallThresholds {
		binary = patched.binary(t, "integration/simulation")
	}
	cmd := exec.CommandContext(t.Context(), binary, "-test.run=^TestHistory$", "-test.timeout=20m")
	if dir := flag.Lookup("test.gocoverdir").Value.String(); dir != "" && binary == os.Args[0] {
		cmd.Args = append(cmd.Args, "-test.gocoverdir="+dir)
	}
	cmd.Env = append(os.Environ(), "GOMAXPROCS=1", "GOGC=400", historyVariable+"="+spec)
	if s.smallThresholds {
		cmd.Env = append(cmd.Env, smallVariable+"=1")
	}
	if bug != "" {
		cmd.Env = append(cmd.Env, plantedVariable+"="+bug, "COORDD_ARTIFACTS="+t.TempDir())
	}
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

// TestHistories runs random histories: enough for every workload, or for COORDD_SIMULATE_MINUTES.
func TestHistories(t *testing.T) {
	t.Parallel()
	first := uint64(environmentNumber(t, "COORDD_SEED", float64(time.Now().Unix()*1000)))
	minutes := environmentNumber(t, "COORDD_SIMULATE_MINUTES", 0)
	fixed := os.Getenv(historyVariable)
	var started atomic.Uint64
	run := func(choices string) childResult {
		spec := fmt.Sprintf("seed=%d %s %s", first+started.Add(1)-1, choices, fixed)
		result := runChild(t, strings.Join(strings.Fields(spec), " "), "")
		if result.err != nil {
			t.Error(result)
		}
		return result
	}
	switch {
	case strings.Contains(fixed, "seed="):
		if result := run(""); result.err == nil {
			t.Log(result.output)
		}
		return
	case minutes > 0:
		end := time.Now().Add(time.Duration(minutes * float64(time.Minute)))
		var workers sync.WaitGroup
		for range runtime.GOMAXPROCS(0) {
			workers.Go(func() {
				for time.Now().Before(end) {
					run("")
				}
			})
		}
		workers.Wait()
	case testing.Short():
		for _, choices := range dealWorkloads(first) {
			run(choices + " small-thresholds=no") // which would compile the server again
		}
	default:
		for _, choices := range dealWorkloads(first) {
			run(choices)
		}
		run(everyThreshold)
	}
	t.Logf("%d histories from seed %d on", started.Load(), first)
}

// dealWorkloads returns the choices of histories that run each workload once.
func dealWorkloads(seed uint64) (histories []string) {
	var together []string
	for _, w := range historyWorkloads() {
		if w.alone {
			histories = append(histories, "nodes=3 workloads="+w.name)
		} else {
			together = append(together, w.name)
		}
	}
	rand.New(rand.NewPCG(seed, 0)).Shuffle(len(together), func(i, j int) { together[i], together[j] = together[j], together[i] })
	for names := range slices.Chunk(together, 4) {
		histories = append(histories, "workloads="+strings.Join(names, ","))
	}
	return histories
}

// CI runs the dealt histories, so a workload that they left out would never run there.
func TestEveryWorkloadIsDealtOnce(t *testing.T) {
	for seed := range uint64(20) {
		runs := map[string]int{}
		for _, choices := range dealWorkloads(seed) {
			s, err := newShape(fmt.Sprint("seed=", seed, " ", choices))
			if err != nil {
				t.Fatal(err)
			}
			for _, name := range s.workloads {
				runs[name]++
			}
		}
		for _, w := range historyWorkloads() {
			if runs[w.name] != 1 {
				t.Errorf("seed %d: the workload %s is in %d histories", seed, w.name, runs[w.name])
			}
		}
	}
}
