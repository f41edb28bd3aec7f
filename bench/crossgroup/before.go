package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"

	"coordd/bench/internal/rounds"
)

// compare measures the loads of the other parts beside another build with as many groups.
func (b *benchmark) compare(before []string) {
	numbers, lists := newKeyspace("number"), newKeyspace("list")
	for _, addrs := range [][]string{b.coordd, before} {
		b.Prepare(addrs[:1], numbers.each("SET", strconv.Itoa(openingBalance))...)
		b.Prepare(addrs[:1], lists.each("RPUSH", slices.Repeat([]string{"item"}, 200)...)...)
	}
	type load func(addrs []string) func() float64
	call := func(keys func() []string, commands func(keys []string) [][]string) load {
		return func(addrs []string) func() float64 {
			return b.Rate(addrs, func() [][]string { return commands(keys()) })
		}
	}
	with := func(head ...string) func([]string) [][]string {
		return func(keys []string) [][]string { return [][]string{slices.Concat(head, keys)} }
	}
	plain := func(command string, depth, nodes int) load {
		return func(addrs []string) func() float64 { return b.redisBenchmark(addrs[:nodes], command, depth) }
	}
	accounts, pair := numbers.pick(10, groups), func() []string { return numbers.pick(2, 2) }
	busy := func() []string {
		order := rand.Perm(len(accounts))
		return []string{accounts[order[0]], accounts[order[1]]}
	}
	multi := func(keys []string) [][]string {
		return [][]string{{"MULTI"}, {"DECR", keys[0]}, {"INCR", keys[1]}, {"EXEC"}}
	}
	rounds.Header("six groups", "per second", "before", "ratio")
	for _, row := range []struct {
		name string
		load load
	}{
		{"MULTI", call(pair, multi)},
		{"LMOVE", call(func() []string { return append(lists.pick(2, 2), "LEFT", "RIGHT") }, with("LMOVE"))},
		{"script", call(pair, with("EVAL", transferScript, "2"))},
		{"MGET", call(func() []string { return numbers.pick(10, groups) }, with("MGET"))},
		{"MULTI among 10 keys", call(busy, multi)},
		{"script among 10 keys", call(busy, with("EVAL", transferScript, "2"))},
		{"scripts that read one key", call(func() []string { return []string{numbers[groups/2][0], "sum:" + numbers.any()} }, with("EVAL", addScript, "2"))},
		{"SET", plain("SET", 1, 1)},
		{"SET -P 16", plain("SET", 16, 1)},
		{"SET -P 16, on all nodes", plain("SET", 16, 3)},
		{"GET", plain("GET", 1, 1)},
		{"GET -P 16", plain("GET", 16, 1)},
		{"BullMQ", func(addrs []string) func() float64 { return b.startBullMQ(addrs[0], "untagged") }},
	} {
		rates := b.Alternate(row.load(b.coordd), row.load(before))
		fmt.Printf("| %s | %.0f | %.0f | %s |\n", row.name, rates[0].Median(), rates[1].Median(), rates[0].Over(rates[1]))
	}
}
