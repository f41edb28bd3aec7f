package size

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"

	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/bench/internal/system"
)

// elementCase reads or writes one random element of a random collection. Each command must have an effect.
type elementCase struct {
	name    string
	command func(key string, element int) []string
}

// elementCases are by the command that creates the collections.
var elementCases = []struct {
	create string
	cases  []elementCase
}{
	{"HSET", []elementCase{
		{"HGET", func(key string, i int) []string { return []string{"HGET", key, field(i)} }},
		{"HMSET", func(key string, i int) []string { return []string{"HMSET", key, field(i), member(i + 1)} }},
	}},
	{"SADD", []elementCase{
		{"SISMEMBER", func(key string, i int) []string { return []string{"SISMEMBER", key, member(i)} }},
		{"SADD", func(key string, _ int) []string { return []string{"SADD", key, strconv.FormatUint(rand.Uint64(), 36)} }},
	}},
	{"ZADD", []elementCase{
		{"ZSCORE", func(key string, i int) []string { return []string{"ZSCORE", key, member(i)} }},
		{"ZINCRBY", func(key string, i int) []string { return []string{"ZINCRBY", key, "15", member(i)} }},
	}},
	{"RPUSH", []elementCase{
		{"LINDEX", func(key string, i int) []string { return []string{"LINDEX", key, strconv.Itoa(i)} }},
		{"RPOPLPUSH", func(key string, _ int) []string { return []string{"RPOPLPUSH", key, key} }},
	}},
}

func elements(b *runner.B, setups []system.Setup) {
	const depth = 16
	keys := b.Size(load.Keyspace)
	b.Section("Single elements of many collections", b.RedisVersion(b.Redis))
	b.Text("Commands a second on one node, each on a random element of one of %d collections, from %d clients with pipelines of %d. "+
		"Ratios divide the first rate by each other one; † marks a 95%% interval wider than %.0f%%.", keys, load.Clients, depth, 100*b.Rule.Within)
	b.Table(1, "command | elements | "+columns(setups)+strings.Repeat(" | ratio", len(setups)-1))
	for _, kind := range elementCases {
		for _, n := range []int{20, 100} {
			b.Part(fmt.Sprint(kind.create, " ", n), func(b *runner.B) {
				var nodes []*system.Node
				for _, setup := range setups {
					node := setup.Start(b).Nodes[0]
					load.Fill(b, node.Addr, keys, func(i int) []string { return create(kind.create, load.Key(i), n) })
					node.AwaitSaved()
					nodes = append(nodes, node)
				}
				for _, c := range kind.cases {
					work := load.Pipeline(depth, func(int, int) []string { return c.command(load.Key(rand.N(keys)), rand.N(n)) })
					b.Row("%s | %d | %s", c.name, n, compareRates(b, nodes, work))
				}
			})
		}
	}
}

// compareRates returns the cells of a row.
func compareRates(b *runner.B, nodes []*system.Node, work load.Work) string {
	var turns []func() float64
	for _, node := range nodes {
		rate := work.Rate(b, node.Addrs())
		turns = append(turns, func() float64 {
			defer node.AwaitSaved()
			return rate()
		})
	}
	series := b.Alternate(turns...)
	var means []float64
	ratios := ""
	for i, s := range series {
		if means = append(means, s.Mean()); i > 0 {
			ratios += " | " + series[0].Over(s).Format(b.Rule.Within)
		}
	}
	return cells("%.0f", means) + ratios
}
