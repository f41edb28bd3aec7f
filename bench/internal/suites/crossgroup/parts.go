package crossgroup

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"sync/atomic"

	"coordd/bench/internal/load"
	"coordd/bench/internal/system"
)

const transferSource = `if tonumber(redis.call('GET', KEYS[1])) < 1 then return 0 end
redis.call('DECR', KEYS[1])
redis.call('INCR', KEYS[2])
return 1`

var transferScript = load.NewScript(transferSource)

const openingBalance = 1_000_000

func transferByMulti(pair []string) [][]string {
	return [][]string{{"MULTI"}, {"DECR", pair[0]}, {"INCR", pair[1]}, {"EXEC"}}
}

// twoOf returns two different random keys.
func twoOf(keys []string) []string {
	order := rand.Perm(len(keys))
	return []string{keys[order[0]], keys[order[1]]}
}

// multi measures a transaction of two INCRs.
func (b benchmark) multi() {
	keys, redis := newKeyspace("counter"), system.Redis(2).Start(b.B).Addrs()
	over := func(span int) load.Work {
		return load.Request(func() [][]string {
			pair := keys.pick(2, span)
			return [][]string{{"MULTI"}, {"INCR", pair[0]}, {"INCR", pair[1]}, {"EXEC"}}
		})
	}
	rates := b.Alternate(over(1).Rate(b.B, b.coordd), over(2).Rate(b.B, b.coordd), over(2).Rate(b.B, redis))
	latencies := b.Alternate(over(1).Latency(b.B, b.coordd), over(2).Latency(b.B, b.coordd), over(2).Latency(b.B, redis))
	b.Table(1, "MULTI with two INCRs | per second | ratio to one group | one client's median, ms | ratio to one group")
	for i, name := range []string{"one group", "two groups", "Redis, appendfsync always, two replicas"} {
		b.Row("%s | %.0f | %s | %.2f | %s", name, rates[i].Median(), rates[i].Over(rates[0]), latencies[i].Median(), latencies[i].Over(latencies[0]))
	}
}

// transfers measures contention and fairness: all clients move units among ten keys.
func (b benchmark) transfers() {
	load.Do(b.B, b.coordd[0], transferScript.Load()...)
	forms := []*struct {
		name     string
		commands func(pair []string) [][]string
		accounts []string
		done     [load.Clients]int
		failed   atomic.Int64
	}{
		{name: "MULTI", commands: transferByMulti},
		{name: "script", commands: func(pair []string) [][]string { return [][]string{transferScript.Call("2", pair[0], pair[1])} }},
	}
	var turns []func() float64
	for _, f := range forms {
		f.accounts = newKeyspace(f.name).pick(10, groups)
		load.Fill(b.B, b.coordd[0], len(f.accounts), func(i int) []string { return []string{"SET", f.accounts[i], strconv.Itoa(openingBalance)} })
		turns = append(turns, load.Work{Depth: 1, Open: func(c *load.Conn, client int) load.Op {
			return func(int) {
				if c.Try(f.commands(twoOf(f.accounts))...) != nil {
					f.failed.Add(1)
				} else {
					f.done[client]++
				}
			}
		}}.Rate(b.B, b.coordd))
	}
	b.Table(1, "transfers among 10 keys | attempts per second | errors | sum before | sum after | fewest of a client | most of a client")
	for i, rates := range b.Alternate(turns...) {
		f, sum := forms[i], 0
		for _, balance := range load.Do(b.B, b.coordd[0], append([]string{"MGET"}, f.accounts...)...).Elems {
			n, _ := strconv.Atoi(balance.Str) // a missing key shows in the sum
			sum += n
		}
		want := openingBalance * len(f.accounts)
		b.Row("%s | %.0f | %d | %d | %d | %d | %d", f.name, rates.Median(), f.failed.Load(), want, sum, slices.Min(f.done[:]), slices.Max(f.done[:]))
		if sum != want {
			b.Errorf("transfers by %s have changed the sum", f.name)
		}
	}
}

// fillNumbersAndLists stores both in the cluster of a node.
func (b benchmark) fillNumbersAndLists(addr string) (numbers, lists *keyspace) {
	numbers, lists = newKeyspace("number"), newKeyspace("list")
	load.Prepare(b.B, addr, numbers.each("SET", strconv.Itoa(openingBalance))...)
	load.Prepare(b.B, addr, lists.each("RPUSH", slices.Repeat([]string{"item"}, max(20, b.Size(200)))...)...)
	return numbers, lists
}

// commands measures one command for each kind of plan: a read, a rule with probes, and an evaluation.
func (b benchmark) commands() {
	load.Do(b.B, b.coordd[0], transferScript.Load()...)
	numbers, lists := b.fillNumbersAndLists(b.coordd[0])
	b.Table(1, "command | groups | per second | in one group | ratio")
	for _, c := range []struct {
		name       string
		keys       *keyspace
		n, span    int
		head, tail []string
	}{
		{"MGET of 10 keys", numbers, 10, groups, []string{"MGET"}, nil},
		{"LMOVE", lists, 2, 2, []string{"LMOVE"}, []string{"LEFT", "RIGHT"}},
		{"script on two keys", numbers, 2, 2, transferScript.Call("2"), nil},
	} {
		over := func(span int) func() float64 {
			return b.rate(b.coordd, func() [][]string { return [][]string{slices.Concat(c.head, c.keys.pick(c.n, span), c.tail)} })
		}
		rates := b.Alternate(over(c.span), over(1))
		b.Row("%s | %d | %.0f | %.0f | %s", c.name, c.span, rates[0].Median(), rates[1].Median(), rates[0].Over(rates[1]))
	}
}
