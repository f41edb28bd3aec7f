package crossgroup

import (
	"slices"
	"strconv"
	"strings"

	"coordd/bench/internal/load"
)

const addScript = "return redis.call('INCRBY', KEYS[2], redis.call('GET', KEYS[1]))"

// scripts measures scripts that share a key, and one that changes a large value.
func (b benchmark) scripts() {
	const push = "redis.call('RPUSH', KEYS[1], 'item') redis.call('LPOP', KEYS[1]) return redis.call('INCR', KEYS[2])"
	settings, sums := newKeyspace("setting"), newKeyspace("sum")
	load.Prepare(b.B, b.coordd[0], settings.each("SET", "1")...)
	reading := func(key func() string) func() float64 {
		return b.rate(b.coordd, func() [][]string { return [][]string{{"EVAL", addScript, "2", key(), sums.any()}} })
	}
	b.Table(1, "scripts | result | compared with | ratio")
	rates := b.Alternate(reading(settings.any), reading(func() string { return settings[groups/2][0] }))
	b.Row("all read one key, or separate keys; per second | %.0f | %.0f | %s", rates[1].Median(), rates[0].Median(), rates[1].Over(rates[0]))

	pushing := func(kilobytes int) func() float64 {
		list := newKeyspace("log" + strconv.Itoa(kilobytes))[0][0]
		fill := append([]string{"RPUSH", list}, slices.Repeat([]string{strings.Repeat("x", 100)}, 10)...)
		load.Prepare(b.B, b.coordd[0], slices.Repeat([][]string{fill}, kilobytes)...)
		return load.Pipeline(1, func(int, int) []string { return []string{"EVAL", push, "2", list, sums[1][0]} }).Latency(b.B, b.coordd)
	}
	times := b.Alternate(pushing(1), pushing(b.Size(10_000)))
	b.Row("push to a list of 10 MB, or of 1 kB; ms | %.2f | %.2f | %s", times[1].Median(), times[0].Median(), times[1].Over(times[0]))
}
