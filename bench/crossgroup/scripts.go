package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"coordd/bench/internal/rounds"
)

const addScript = "return redis.call('INCRBY', KEYS[2], redis.call('GET', KEYS[1]))"

// scripts measures scripts that share a key, and one that changes a large value.
func (b *benchmark) scripts() {
	const push = "redis.call('RPUSH', KEYS[1], 'item') redis.call('LPOP', KEYS[1]) return redis.call('INCR', KEYS[2])"
	settings, sums := newKeyspace("setting"), newKeyspace("sum")
	b.Prepare(b.coordd[:1], settings.each("SET", "1")...)
	reading := func(key func() string) func() float64 {
		return b.Rate(b.coordd, func() [][]string { return [][]string{{"EVAL", addScript, "2", key(), sums.any()}} })
	}
	rounds.Header("scripts", "result", "compared with", "ratio")
	rates := b.Alternate(reading(settings.any), reading(func() string { return settings[groups/2][0] }))
	fmt.Printf("| all read one key, or separate keys; per second | %.0f | %.0f | %s |\n", rates[1].Median(), rates[0].Median(), rates[1].Over(rates[0]))

	pushing := func(kilobytes int) func() float64 {
		list := newKeyspace("log" + strconv.Itoa(kilobytes))[0][0]
		fill := append([]string{"RPUSH", list}, slices.Repeat([]string{strings.Repeat("x", 100)}, 10)...)
		b.Prepare(b.coordd[:1], slices.Repeat([][]string{fill}, kilobytes)...)
		return b.Latency(b.coordd, func() [][]string { return [][]string{{"EVAL", push, "2", list, sums[1][0]}} })
	}
	times := b.Alternate(pushing(1), pushing(10_000))
	fmt.Printf("| push to a list of 10 MB, or of 1 kB; ms | %.2f | %.2f | %s |\n", times[1].Median(), times[0].Median(), times[1].Over(times[0]))
}

// bullMQ runs the BullMQ load of the main benchmark, with and without a hash tag.
func (b *benchmark) bullMQ() {
	rates := b.Alternate(b.startBullMQ(b.coordd[0], "{tagged}"), b.startBullMQ(b.coordd[0], "untagged"))
	rounds.Header("BullMQ jobs per second", "with a hash tag", "ratio")
	fmt.Printf("| %.0f | %.0f | %s |\n", rates[1].Median(), rates[0].Median(), rates[1].Over(rates[0]))
}

func (b *benchmark) startBullMQ(addr, queue string) (rate func() float64) {
	host, port, _ := strings.Cut(addr, ":")
	cmd := exec.Command("node", "bench/bullmq.mjs", host, port, strconv.Itoa(rounds.Clients), queue)
	cmd.Stderr = os.Stderr
	stdin, inErr := cmd.StdinPipe()
	stdout, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr, cmd.Start()); err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _, _ = stdin.Close(), cmd.Wait() })
	results, jobs := json.NewDecoder(stdout), 300
	rate = func() float64 {
		var result struct{ Elapsed time.Duration }
		_, _ = fmt.Fprintln(stdin, jobs) // a failed write shows as a missing result
		if err := results.Decode(&result); err != nil {
			b.Fatalf("bullmq.mjs: %v", err)
		}
		perSecond := float64(jobs) / result.Elapsed.Seconds()
		jobs = max(1000, int(perSecond*b.Length.Seconds())) // an idle worker fetches its first jobs one by one
		return perSecond
	}
	rate()
	return rate
}
