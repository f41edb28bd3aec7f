// Command complexity times the data commands at 1, 10 and 100 times a usual size, on
// coordd's state machine and on Redis, and prints a Markdown table. It marks the cases
// whose cost grows faster than their documented complexity allows.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"strings"
)

// maxGrowth is how much slower a case may be at 100 times the size, allowing for cache misses.
var maxGrowth = map[string]float64{"1": 5, "log": 8, "n": 500}

func main() {
	size := flag.Int("size", 1000, "the usual size, in elements")
	only := flag.String("only", "", "comma-separated data sets of cases.txt to run (default all)")
	program := flag.String("redis", "redis-server", "the Redis server to compare with")
	flag.Parse()
	sets, err := parseCases(casesText)
	if err != nil {
		log.Fatal(err)
	}
	if *only != "" {
		sets = slices.DeleteFunc(sets, func(s dataSet) bool { return !slices.Contains(strings.Split(*only, ","), s.name) })
	}
	if len(sets) == 0 || *size < 10 {
		log.Fatal("-only must name a data set, and -size must be at least 10")
	}
	err = withRedis(context.Background(), *program, func(redis system) error {
		if err := report(os.Stdout, sets, *size, redis); err != nil || !slices.ContainsFunc(sets, func(s dataSet) bool { return s.name == "zset" }) {
			return err
		}
		return reportRemoval(os.Stdout, 1000**size, redis)
	})
	if err != nil {
		log.Fatal(err)
	}
}

func report(w io.Writer, sets []dataSet, size int, redis system) error {
	fmt.Fprint(w, "| data | commands | expected | coordd µs at 1, 10, 100× | Redis µs | |\n|---|---|---|---|---|---|\n")
	for _, set := range sets {
		n := int(float64(size) * set.scale)
		ours, theirs := make([][]float64, len(set.cases)), make([][]float64, len(set.cases))
		for _, times := range []int{1, 10, 100} {
			if err := measure(newEngine(), set, n*times, ours); err != nil {
				return fmt.Errorf("coordd, %s: %w", set.name, err)
			}
			if err := measure(redis, set, n*times, theirs); err != nil && !errors.Is(err, errors.ErrUnsupported) {
				return fmt.Errorf("redis, %s: %w", set.name, err)
			}
		}
		for i, c := range set.cases {
			verdict := ""
			if ours[i][2] > ours[i][0]*maxGrowth[c.complexity] {
				verdict = "too steep"
			}
			fmt.Fprintf(w, "| %s of %d | `%s` | %s | %s | %s | %s |\n", set.name, n, c.commands, c.complexity, cell(ours[i]), cell(theirs[i]), verdict)
		}
	}
	return nil
}

func cell(micros []float64) string { return strings.Trim(fmt.Sprintf("%.1f", micros), "[]") }

// measure fills a data set and appends the time of each supported case to its results.
func measure(run system, set dataSet, n int, results [][]float64) error {
	rng := rand.New(rand.NewPCG(1, 1))
	if err := fill(run, set, n, rng); err != nil {
		return err
	}
	runtime.GC()
	for i, c := range set.cases {
		if micros, err := timeCase(run, c, n, rng); err == nil {
			results[i] = append(results[i], micros)
		} else if !errors.Is(err, errors.ErrUnsupported) {
			return err
		}
	}
	return nil
}

func fill(run system, set dataSet, n int, rng *rand.Rand) error {
	const batch = 1000
	cmds := [][]string{{"FLUSHALL"}}
	for from := 1; len(cmds) > 0; from += batch {
		if _, err := run(cmds); err != nil {
			return err
		}
		cmds = expand(set.fill, n, from, min(from+batch, n+1), rng)
	}
	return nil
}

// timeCase returns the microseconds per iteration in the median of several batches.
func timeCase(run system, c timedCase, n int, rng *rand.Rand) (float64, error) {
	const batches, maxBatch, batchMicros = 7, 500, 5000
	var micros []float64
	for from, count := 1, 1; len(micros) < batches; {
		took, err := run(expand(c.commands, n, from, from+count, rng))
		if err != nil {
			return 0, err
		}
		each := took.Seconds() * 1e6 / float64(count)
		micros = append(micros, each)
		from, count = from+count, int(max(1, min(batchMicros/each, maxBatch)))
	}
	slices.Sort(micros)
	return micros[batches/2], nil
}
