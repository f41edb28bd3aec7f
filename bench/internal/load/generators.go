package load

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"coordd/bench/internal/runner"
	"coordd/bench/internal/stats"
	"coordd/internal/testing/testrig/cluster"
)

// A Generator runs a load either for a number of operations or for a time, whichever it supports.
type Generator func(operations int, length time.Duration) Sample

// ShortestTurn is the least duration that counts for a turn that aims at length. The margin lets
// most turns count although the rate varies.
func ShortestTurn(length time.Duration) time.Duration { return length * 5 / 6 }

// Pace returns a function that takes turns of about a length. It sizes each by the rate of the one
// before, but to no fewer than least operations, and repeats one that was too short.
func Pace(b *runner.B, least int, run Generator) func(length time.Duration) Sample {
	perSecond := 0.0
	return func(length time.Duration) Sample {
		for {
			s := run(max(least, int(perSecond*length.Seconds())), length)
			if perSecond = s.PerSecond; perSecond <= 0 || math.IsInf(perSecond, 0) {
				b.Fatalf("the rate is %v", perSecond)
			}
			if float64(s.Operations)/perSecond >= ShortestTurn(length).Seconds() {
				return s
			}
		}
	}
}

// Rate warms a generator up, and returns a turn that measures its operations per second.
func (g Generator) Rate(b *runner.B, least int) func() float64 {
	turn := Pace(b, least, g)
	turn(0)
	return func() float64 { return turn(b.Turn).PerSecond }
}

// RedisBenchmark divides the usual clients among one redis-benchmark for each address, and takes
// the figures of the slowest. args are a built-in test or a command. An error reply is a failure.
func RedisBenchmark(b *runner.B, addrs []string, depth int, args ...string) Generator {
	return RedisBenchmarkWith(b, addrs, Clients, depth, args...)
}

// RedisBenchmarkWith is RedisBenchmark for any number of clients.
func RedisBenchmarkWith(b *runner.B, addrs []string, clients, depth int, args ...string) Generator {
	return func(requests int, _ time.Duration) Sample {
		samples := make([]Sample, len(addrs))
		b.Parallel(len(addrs), func(i int) {
			host, port, _ := strings.Cut(addrs[i], ":")
			flags := fmt.Sprintf("--csv -h %s -p %s -r %d -c %d -P %d -n %d", host, port, Keyspace, (clients+i)/len(addrs), depth, requests/len(addrs))
			var err error
			samples[i], err = parseCSV(b.Exec("redis-benchmark", append(strings.Fields(flags), args...)...))
			b.Check(err)
		})
		s := slices.MinFunc(samples, func(x, y Sample) int { return cmp.Compare(x.PerSecond, y.PerSecond) })
		s.Operations, s.PerSecond = requests, s.PerSecond*float64(len(addrs))
		return s
	}
}

// parseCSV reads the header and the one row that redis-benchmark --csv prints, and skips its
// warnings. The first field is the command, with unescaped quotes, so fields count from the right.
func parseCSV(out string) (s Sample, err error) {
	var rows [][]string
	for line := range strings.Lines(out) {
		if strings.HasPrefix(line, `"`) {
			fields := strings.Split(strings.Trim(line, "\"\r\n"), `","`)
			slices.Reverse(fields)
			rows = append(rows, fields)
		}
	}
	if len(rows) != 2 || len(rows[1]) < len(rows[0]) {
		return s, fmt.Errorf("redis-benchmark --csv: a header and one row were expected, not %q", out)
	}
	for column, field := range map[string]*float64{"rps": &s.PerSecond, "p50_latency_ms": &s.P50, "p99_latency_ms": &s.P99} {
		i := slices.Index(rows[0], column)
		if i < 0 {
			return s, fmt.Errorf("redis-benchmark --csv: no column %q (redis-tools 6.2 or newer is needed)", column)
		}
		if *field, err = strconv.ParseFloat(rows[1][i], 64); err != nil {
			return s, fmt.Errorf("redis-benchmark --csv: column %s: %w", column, err)
		}
	}
	return s, nil
}

// BullMQ adds jobs to a queue and processes them. One Node.js process serves all turns, so that its
// code is warm. It uses the installation of the client tests.
func BullMQ(b *runner.B, addr, queue string) Generator {
	host, port, _ := strings.Cut(addr, ":")
	cmd := exec.Command(cluster.Require(b, "node", "nodejs"), filepath.Join(b.Root, "bench", "bullmq.mjs"), host, port, strconv.Itoa(Clients), queue)
	cmd.Stderr = os.Stderr
	stdin, inErr := cmd.StdinPipe()
	stdout, outErr := cmd.StdoutPipe()
	b.Check(errors.Join(inErr, outErr, cmd.Start()))
	b.Cleanup(func() { _, _ = cmd.Process.Kill(), cmd.Wait() })
	results := json.NewDecoder(stdout)
	return func(jobs int, _ time.Duration) Sample {
		defer time.AfterFunc(replyTimeout, func() { _ = cmd.Process.Kill() }).Stop()
		var result struct {
			Elapsed time.Duration
			Took    []time.Duration
		}
		_, _ = fmt.Fprintln(stdin, jobs) // a failed write shows as a missing result
		if err := results.Decode(&result); err != nil {
			b.Fatalf("bullmq.mjs, which needs npm ci in integration/clients/node: %v", err)
		}
		return summarize(stats.Of(result.Took, stats.Millis), result.Elapsed)
	}
}

// Job runs a load in program, which is built from bench/etcd. flags describe the job.
func Job(b *runner.B, program, addr string, flags ...string) Generator {
	return func(operations int, length time.Duration) (s Sample) {
		args := []string{"load", "-addr", addr, "-operations", strconv.Itoa(operations), "-turn", length.String()}
		b.Check(json.Unmarshal([]byte(b.Exec(program, append(args, flags...)...)), &s))
		return s
	}
}
