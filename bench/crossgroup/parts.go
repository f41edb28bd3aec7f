package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"

	"coordd/bench/internal/rounds"
	"coordd/integration/cluster"
)

const transferScript = `if tonumber(redis.call('GET', KEYS[1])) < 1 then return 0 end
redis.call('DECR', KEYS[1])
redis.call('INCR', KEYS[2])
return 1`

const openingBalance = 1_000_000

// multi measures a transaction of two INCRs.
func (b *benchmark) multi() {
	keys, redis := newKeyspace("counter"), []string{b.StartRedis()}
	over := func(span int) rounds.Request {
		return func() [][]string {
			pair := keys.pick(2, span)
			return [][]string{{"MULTI"}, {"INCR", pair[0]}, {"INCR", pair[1]}, {"EXEC"}}
		}
	}
	rates := b.Alternate(b.Rate(b.coordd, over(1)), b.Rate(b.coordd, over(2)), b.Rate(redis, over(2)))
	latencies := b.Alternate(b.Latency(b.coordd, over(1)), b.Latency(b.coordd, over(2)), b.Latency(redis, over(2)))
	rounds.Header("MULTI with two INCRs", "per second", "ratio to one group", "one client's median, ms", "ratio to one group")
	for i, name := range []string{"one group", "two groups", "Redis, appendfsync always, two replicas"} {
		fmt.Printf("| %s | %.0f | %s | %.2f | %s |\n", name, rates[i].Median(), rates[i].Over(rates[0]),
			latencies[i].Median(), latencies[i].Over(latencies[0]))
	}
}

// transfers measures contention and fairness: all clients move units among ten keys.
func (b *benchmark) transfers() {
	digest := b.loadScript()
	forms := []struct {
		name     string
		commands func(from, to string) [][]string
		accounts []string
		done     [rounds.Clients]int
		failed   int
	}{
		{name: "MULTI", commands: func(from, to string) [][]string { return [][]string{{"MULTI"}, {"DECR", from}, {"INCR", to}, {"EXEC"}} }},
		{name: "script", commands: func(from, to string) [][]string { return [][]string{{"EVALSHA", digest, "2", from, to}} }},
	}
	var measures []func() float64
	for i := range forms {
		f := &forms[i]
		f.accounts = newKeyspace(f.name).pick(10, groups)
		for _, key := range f.accounts {
			b.Prepare(b.coordd[:1], []string{"SET", key, strconv.Itoa(openingBalance)})
		}
		measures = append(measures, func() float64 {
			tallies, took := b.Load(b.coordd, rounds.Clients, func() [][]string {
				order := rand.Perm(len(f.accounts))
				return f.commands(f.accounts[order[0]], f.accounts[order[1]])
			})
			total := 0
			for client, t := range tallies {
				f.done[client] += len(t.Latencies)
				total, f.failed = total+len(t.Latencies), f.failed+t.Failed
			}
			return float64(total) / took.Seconds()
		})
	}
	rounds.Header("transfers among 10 keys", "per second", "errors", "sum before", "sum after", "fewest of a client", "most of a client")
	for i, rates := range b.Alternate(measures...) {
		f := &forms[i]
		want, sum := openingBalance*len(f.accounts), b.sum(f.accounts)
		fmt.Printf("| %s | %.0f | %d | %d | %d | %d | %d |\n", f.name, rates.Median(), f.failed, want, sum, slices.Min(f.done[:]), slices.Max(f.done[:]))
		if sum != want {
			b.Errorf("transfers by %s have changed the sum", f.name)
		}
	}
}

func (b *benchmark) loadScript() (digest string) {
	reply, err := cluster.Do(b.coordd[0], "SCRIPT", "LOAD", transferScript)
	if err != nil || reply.IsError() {
		b.Fatalf("SCRIPT LOAD: %q, error %v", reply.Str, err)
	}
	return reply.Str
}

func (b *benchmark) sum(keys []string) (sum int) {
	reply, err := cluster.Do(b.coordd[0], append([]string{"MGET"}, keys...)...)
	if err != nil || reply.IsError() {
		b.Fatalf("MGET: %q, error %v", reply.Str, err)
	}
	for _, value := range reply.Elems {
		n, _ := strconv.Atoi(value.Str) // a missing key shows in the sum
		sum += n
	}
	return sum
}

// commands measures one command for each kind of plan: a read, a rule with probes, and an evaluation.
func (b *benchmark) commands() {
	digest, numbers, lists := b.loadScript(), newKeyspace("number"), newKeyspace("list")
	b.Prepare(b.coordd[:1], numbers.each("SET", strconv.Itoa(openingBalance))...)
	b.Prepare(b.coordd[:1], lists.each("RPUSH", slices.Repeat([]string{"item"}, 200)...)...)
	rounds.Header("command", "groups", "per second", "in one group", "ratio")
	for _, c := range []struct {
		name       string
		keys       *keyspace
		n, span    int
		head, tail []string
	}{
		{"MGET of 10 keys", numbers, 10, groups, []string{"MGET"}, nil},
		{"LMOVE", lists, 2, 2, []string{"LMOVE"}, []string{"LEFT", "RIGHT"}},
		{"script on two keys", numbers, 2, 2, []string{"EVALSHA", digest, "2"}, nil},
	} {
		over := func(span int) func() float64 {
			return b.Rate(b.coordd, func() [][]string { return [][]string{slices.Concat(c.head, c.keys.pick(c.n, span), c.tail)} })
		}
		rates := b.Alternate(over(c.span), over(1))
		fmt.Printf("| %s | %d | %.0f | %.0f | %s |\n", c.name, c.span, rates[0].Median(), rates[1].Median(), rates[0].Over(rates[1]))
	}
}
