package crossgroup

import (
	"slices"
	"strconv"

	"coordd/bench/internal/load"
	"coordd/bench/internal/system"
)

var transferScript = load.NewScript(`if tonumber(redis.call('GET', KEYS[1])) < 1 then return 0 end
redis.call('DECR', KEYS[1])
redis.call('INCR', KEYS[2])
return 1`)

const openingBalance = 1_000_000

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
