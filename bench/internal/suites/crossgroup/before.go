package crossgroup

import "slices"

// compare measures the loads of the other parts beside another build with as many groups.
func (b benchmark) compare(before []string) {
	b.fillNumbersAndLists(before[0])
	numbers, lists := b.fillNumbersAndLists(b.coordd[0])
	type load func(addrs []string) func() float64
	call := func(keys func() []string, commands func(keys []string) [][]string) load {
		return func(addrs []string) func() float64 {
			return b.rate(addrs, func() [][]string { return commands(keys()) })
		}
	}
	with := func(head ...string) func([]string) [][]string {
		return func(keys []string) [][]string { return [][]string{slices.Concat(head, keys)} }
	}
	plain := func(command string, depth, nodes int) load {
		return func(addrs []string) func() float64 { return b.redisBenchmark(addrs[:nodes], command, depth) }
	}
	accounts, pair := numbers.pick(10, groups), func() []string { return numbers.pick(2, 2) }
	busy := func() []string { return twoOf(accounts) }
	b.Table(1, "six groups | per second | before | ratio")
	for _, row := range []struct {
		name string
		load load
	}{
		{"MULTI", call(pair, transferByMulti)},
		{"LMOVE", call(func() []string { return append(lists.pick(2, 2), "LEFT", "RIGHT") }, with("LMOVE"))},
		{"script", call(pair, with("EVAL", transferSource, "2"))},
		{"MGET", call(func() []string { return numbers.pick(10, groups) }, with("MGET"))},
		{"MULTI among 10 keys", call(busy, transferByMulti)},
		{"script among 10 keys", call(busy, with("EVAL", transferSource, "2"))},
		{"scripts that read one key", call(func() []string { return []string{numbers[groups/2][0], "sum:" + numbers.any()} }, with("EVAL", addScript, "2"))},
		{"SET", plain("SET", 1, 1)},
		{"SET -P 16", plain("SET", 16, 1)},
		{"SET -P 16, on all nodes", plain("SET", 16, 3)},
		{"GET", plain("GET", 1, 1)},
		{"GET -P 16", plain("GET", 16, 1)},
		{"BullMQ", func(addrs []string) func() float64 { return b.bullMQRate(addrs[0], "untagged") }},
	} {
		if b.Selects(row.name) {
			rates := b.Alternate(row.load(b.coordd), row.load(before))
			b.Row("%s | %.0f | %.0f | %s", row.name, rates[0].Median(), rates[1].Median(), rates[0].Over(rates[1]))
		}
	}
}
