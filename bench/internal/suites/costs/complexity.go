// Package costs measures the time of each data command and cache hit rates, beside Redis.
package costs

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"strconv"
	"strings"

	"coordd/bench/internal/runner"
	"coordd/bench/internal/stats"
	"coordd/bench/internal/system"
)

// maxGrowth is how much slower a case may be at 100 times the size, allowing for cache misses.
var maxGrowth = map[string]float64{"1": 5, "log": 8, "n": 500}

// Complexity returns the benchmark that times the data commands at 1, 10 and 100 times a usual size.
// It marks the cases whose cost grows faster than their documented complexity allows.
func Complexity() runner.Suite {
	return runner.Suite{Name: "complexity", About: "time of each data command at three sizes, beside Redis", NoServer: true, Run: complexity}
}

func complexity(b *runner.B) {
	sets, err := parseCases(casesText)
	b.Check(err)
	size, redis := b.Size(1000), redisEngine(b, system.RedisInMemory().Start(b).Nodes[0])
	b.Table(6, "data | commands | expected | coordd µs at 1, 10, 100× | Redis µs |")
	for _, set := range sets {
		if !b.Selects(set.name) {
			continue
		}
		n := max(10, int(float64(size)*set.scale))
		ours, theirs := make([][]float64, len(set.cases)), make([][]float64, len(set.cases))
		for _, times := range []int{1, 10, 100} {
			timeCases(b, coorddEngine(b), set, n*times, ours)
			timeCases(b, redis, set, n*times, theirs)
		}
		for i, c := range set.cases {
			verdict := ""
			if ours[i][2] > ours[i][0]*maxGrowth[c.complexity] {
				verdict = "too steep"
			}
			b.Row("%s of %d | `%s` | %s | %s | %s | %s", set.name, n, c.commands, c.complexity, cell(ours[i]), cell(theirs[i]), verdict)
		}
	}
	if b.Selects("zset removal") {
		timeRemoval(b, 1000*size, redis)
	}
	if b.Selects("list removal") {
		timeListRemoval(b, 30*size, redis)
	}
}

func cell(micros []float64) string { return strings.Trim(fmt.Sprintf("%.1f", micros), "[]") }

// timeCases fills a data set, and appends to the results of each supported case its microseconds per
// iteration in the median of several batches.
func timeCases(b *runner.B, run engine, set dataSet, n int, results [][]float64) {
	const batches, batchMicros = 7, 5000
	rng := rand.New(rand.NewPCG(1, 1))
	if !fill(run, set.fill, n, rng) {
		return
	}
	runtime.GC()
	for i, c := range set.cases {
		var micros stats.Series
		for from, count := 1, 1; len(micros) < batches; {
			took, supported := run(expand(c.commands, n, from, from+count, rng))
			if !supported {
				break
			}
			each := took.Seconds() * 1e6 / float64(count)
			micros = append(micros, each)
			from, count = from+count, int(max(1, min(batchMicros/each, float64(b.Size(500)))))
		}
		if micros != nil {
			results[i] = append(results[i], micros.Median())
		}
	}
}

func fill(run engine, template string, n int, rng *rand.Rand) (supported bool) {
	const batch = 1000
	commands := [][]string{{"FLUSHALL"}}
	for from := 1; len(commands) > 0; from += batch {
		if _, supported := run(commands); !supported {
			return false
		}
		commands = expand(template, n, from, min(from+batch, n+1), rng)
	}
	return true
}

// timeRemoval times the removal of a range, which cannot be repeated on the same data as the other cases are.
func timeRemoval(b *runner.B, size int, redis engine) {
	b.Table(0, fmt.Sprintf("ZREMRANGEBYSCORE of %d members removes | coordd ms | Redis ms", size))
	for _, percent := range []int{1, 3, 50, 97} {
		millis := func(run engine) float64 {
			return timeOnce(run, "ZADD k $i m$i", size, "ZREMRANGEBYSCORE", "k", "-inf", strconv.Itoa(size/100*percent))
		}
		b.Row("%d%% | %.1f | %.1f", percent, millis(coorddEngine(b)), millis(redis))
	}
}

// timeListRemoval times an LREM whose matches are spread over the whole list.
func timeListRemoval(b *runner.B, size int, redis engine) {
	b.Table(0, fmt.Sprintf("LREM removes | coordd ms at %d elements, 10 and 100× | Redis ms", size))
	for _, tenths := range []int{1, 5, 9} {
		ten := "RPUSH k" + strings.Repeat(" x", tenths) + strings.Repeat(" y", 10-tenths)
		var ours, theirs []float64
		for _, times := range []int{1, 10, 100} {
			ours = append(ours, timeOnce(coorddEngine(b), ten, size*times/10, "LREM", "k", "0", "x"))
			theirs = append(theirs, timeOnce(redis, ten, size*times/10, "LREM", "k", "0", "x"))
		}
		b.Row("%d%% | %s | %s", 10*tenths, cell(ours), cell(theirs))
	}
}

// timeOnce returns the milliseconds of a command on a new data set.
func timeOnce(run engine, template string, n int, command ...string) float64 {
	fill(run, template, n, rand.New(rand.NewPCG(1, 1)))
	runtime.GC()
	took, _ := run([][]string{command})
	return stats.Millis(took)
}
