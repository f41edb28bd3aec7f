package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The load: redis-benchmark's own defaults where it has one.
const (
	clients  = 50
	keyspace = 100_000
)

// depths are the pipeline depths that are measured.
var depths = []int{1, 16}

// workload is a load of redis-benchmark.
type workload struct {
	name    string
	args    []string   // its last arguments: a built-in test, or a command
	prepare [][]string // commands that are sent once, beforehand
	filled  bool       // all keys exist from the start
}

var (
	setWorkload  = workload{name: "SET", args: []string{"-t", "set"}, filled: true}
	getWorkload  = workload{name: "GET", args: []string{"-t", "get"}, filled: true}
	hsetWorkload = workload{name: "HSET", args: []string{"HSET", "hash:__rand_int__", "field", "value"}}

	lockWorkload    = scripted("lock script", lockScript, "1", "lock:__rand_int__", "owner")
	limiterWorkload = scripted("limiter script", limiterScript, "1", "limit:__rand_int__", "__rand_int__")
	jobWorkload     = scripted("job script", jobScript, "3", "{q}:job:__rand_int__", "{q}:wait", "{q}:events",
		`{"name":"mail","to":"a@example.com","attempts":3}`)

	pickWorkload       = workload{args: []string{"PICK", "pool"}, prepare: [][]string{addPool("SADD")}}
	roundRobinWorkload = workload{args: roundRobinScript.call("2", "pool", "turn"), prepare: [][]string{addPool("RPUSH"), roundRobinScript.load()}}
)

func scripted(name string, s script, args ...string) workload {
	return workload{name: name, args: s.call(args...), prepare: [][]string{s.load()}}
}

// addPool returns the command that makes a pool of ten members.
func addPool(command string) []string {
	cmd := []string{command, "pool"}
	for i := range 10 {
		cmd = append(cmd, fmt.Sprintf("10.0.0.%d:80", i))
	}
	return cmd
}

// at returns the workload's driver for one pipeline depth.
func (w workload) at(depth int) driver {
	turn := func(ctx context.Context, to target, requests int, _ time.Duration) (sample, error) {
		return measure(ctx, to, w, depth, requests)
	}
	return driver{first: 10 * clients * depth, open: func(ctx context.Context, to target, _ programs) (turnFunc, error) {
		ctx, cancel := context.WithTimeout(ctx, startWait)
		defer cancel()
		if w.filled {
			if err := fillKeyspace(ctx, to); err != nil {
				return nil, err
			}
		}
		return turn, errors.Join(sendAll(ctx, to.addr, w.prepare), to.sys.awaitIdle(ctx))
	}}
}

// quantiles are the parts of all operations whose latency is drawn; the last is
// the slowest operation of all.
var quantiles = [...]float64{0, 0.25, 0.5, 0.75, 0.9, 0.95, 0.99, 0.995, 0.999, 1}

// sample is one measurement.
type sample struct {
	perSecond      float64
	p50Millis      float64
	p99Millis      float64
	operations     int
	cost           cost                    // set by measureCost
	quantileMillis [len(quantiles)]float64 // by quantiles; redis-benchmark does not tell them
}

// measure runs redis-benchmark once, which fails at the first error reply.
func measure(ctx context.Context, to target, w workload, depth, requests int) (sample, error) {
	host, port, err := net.SplitHostPort(to.addr)
	if err != nil {
		return sample{}, err
	}
	args := []string{"-h", host, "-p", port, "--csv", "-c", strconv.Itoa(clients), "-r", strconv.Itoa(keyspace),
		"-P", strconv.Itoa(depth), "-n", strconv.Itoa(requests)}
	var out, problems bytes.Buffer
	cmd := exec.CommandContext(ctx, "redis-benchmark", append(args, w.args...)...)
	cmd.Stdout, cmd.Stderr = &out, &problems
	err = cmd.Run()
	switch {
	case ctx.Err() != nil:
		return sample{}, errors.New("took too long")
	case err != nil:
		return sample{}, fmt.Errorf("redis-benchmark: %w: %s", err, lastLine(out.String()+problems.String()))
	}
	s, err := parseCSV(out.String())
	s.operations = requests
	return s, err
}

// parseCSV reads the header and the one row that redis-benchmark --csv prints, and skips its
// warnings. The first field is the command, with unescaped quotes, so fields count from the right.
func parseCSV(out string) (s sample, err error) {
	var rows [][]string
	for line := range strings.Lines(out) {
		if strings.HasPrefix(line, `"`) {
			fields := strings.Split(strings.Trim(line, "\"\r\n"), `","`)
			slices.Reverse(fields)
			rows = append(rows, fields)
		}
	}
	if len(rows) != 2 || len(rows[1]) < len(rows[0]) {
		return sample{}, fmt.Errorf("redis-benchmark --csv: a header and one row were expected, not %q", out)
	}
	for column, field := range map[string]*float64{
		"rps": &s.perSecond, "p50_latency_ms": &s.p50Millis, "p99_latency_ms": &s.p99Millis,
	} {
		i := slices.Index(rows[0], column)
		if i < 0 {
			return sample{}, fmt.Errorf("redis-benchmark --csv: no column %q (redis-tools 6.2 or newer is needed)", column)
		}
		if *field, err = strconv.ParseFloat(rows[1][i], 64); err != nil {
			return sample{}, fmt.Errorf("redis-benchmark --csv: column %s: %w", column, err)
		}
	}
	return s, nil
}

func lastLine(s string) string {
	s = strings.TrimSpace(s)
	return s[strings.LastIndexByte(s, '\n')+1:]
}
