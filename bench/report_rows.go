package main

import (
	"bytes"
	"fmt"
	"math"
	"slices"

	"coordd/bench/internal/rounds"
)

func (r *report) renderMethod(b *bytes.Buffer) {
	cfg := r.config
	fmt.Fprintf(b, "All servers and the load share one machine, with %d clients and %d random keys. Every Redis has `appendfsync always`.\n"+
		"Its replicas are asynchronous: a failover can lose what was acknowledged. coordd with three nodes acknowledges a write\n"+
		"when two of them have it on disk, and its reads are linearizable. The load goes to the leader.\n\n"+
		"Each row starts new processes, which take turns of at least %s. Figures are geometric means over the rounds. Ratios are\n"+
		"taken within a round, and have their 95%% interval in parentheses. A row is repeated until that interval is within %g%%,\n"+
		"or it runs out of rounds or time; %s marks a wider one. Rates move by tens of per cent between machines and between rows,\n"+
		"so compare only ratios.\n\n", clients, keyspace, shortestTurn(cfg.turn), cfg.within, rounds.WideMark)
}

func (r *report) rowsWhere(primary bool) []*rowResult {
	return slices.DeleteFunc(slices.Clone(r.rows), func(res *rowResult) bool { return res.primary != primary })
}

// renderSummary shows the deciding ratios of the primary rows, and the memory of one.
func (r *report) renderSummary(b *bytes.Buffer) {
	primary, within := r.rowsWhere(true), r.config.rule().Within
	if len(primary) == 0 {
		return
	}
	ifBefore := func(text string) string {
		if r.config.before == "" {
			return ""
		}
		return " " + text + " |"
	}
	fmt.Fprintf(b, "## Summary\n\nThe [profiles](NOTES.md#profiles) show where the time goes.\n\n"+
		"| work | figure | coordd |%s rounds |\n| --- | --- | ---: |%s ---: |\n", ifBefore("to before"), ifBefore("---:"))
	for _, res := range primary {
		last := len(res.contenders) - 1
		for _, m := range res.deciding {
			name := m.name
			if !m.own {
				name += ", to " + res.contenders[1].name
			}
			fmt.Fprintf(b, "| %s | %s | %s |%s %d |\n", res.name, name,
				res.ratio(m, 1).Format(within), ifBefore(res.ratio(m, last).Format(within)), res.rounds())
		}
	}
	if i := slices.IndexFunc(primary, func(res *rowResult) bool { return res.name == memoryRow }); i >= 0 {
		res := primary[i]
		fmt.Fprintf(b, "| %s | peak RSS of a node, MB (Redis: %s) | %s |%s %d |\n", res.name, figure(res.peakMB(1), "%.0f"),
			figure(res.peakMB(0), "%.0f"), ifBefore(figure(res.peakMB(0)/res.peakMB(len(res.contenders)-1), asRatio)), res.rounds())
	}
	fmt.Fprintln(b)
}

func (r *rowResult) peakMB(contender int) float64 {
	if r.peakBytes[contender] == 0 {
		return math.NaN()
	}
	return float64(r.peakBytes[contender]) / (1 << 20)
}

const primaryNotes = "## Commands and scripts\n\n" +
	"CPU time is per operation, summed over all nodes until they are idle again. It includes snapshots and Redis's forked AOF\n" +
	"rewrites. The part of the node that receives the load is in parentheses. RSS is the peak of the largest node. The ratios\n" +
	"divide the row's first system by the one on their line.\n\n" +
	"- The load is redis-benchmark, and the [scripts](scripts.go) are called by EVALSHA.\n" +
	"- With 16 groups the leaders are spread evenly, and the load goes to one node.\n" +
	"- BullMQ's operation is a job, from `add` until it is completed. One Node.js process has 50 producers and a worker with\n" +
	"  a concurrency of 50. Latency includes the wait in the queue.\n\n"

const secondaryNotes = "## Other systems and coordination commands\n\n" +
	"These rows get less time, so their intervals are wider. All systems have three nodes.\n\n" +
	"- WAITAOF: Redis gets `WAITAOF 1 1 0` in the same write as each command or pipeline. Both systems then acknowledge only\n" +
	"  what two nodes have on disk, though a Redis failover can still lose it.\n" +
	"- etcd has its default settings and its own Go client, with a connection per client. Its lock is `concurrency.Mutex`.\n" +
	"- Redis does PICK by a script with INCR and LINDEX, and LOCK and UNLOCK by SET NX PX and a compare-and-delete script.\n" +
	"- Lock handoff: 100 clients contend for one lock. Latency runs from a release until the next client learns of its grant,\n" +
	"  and the rate is the inverse of the mean. A BLPOP token is lost if its holder dies.\n\n"

// renderRows writes a table with a line for each contender.
func (r *report) renderRows(b *bytes.Buffer, notes string, rows []*rowResult) {
	if len(rows) == 0 {
		return
	}
	fmt.Fprintf(b, "%s| work | system | per second | p50, p99 in ms | CPU, us | RSS, MB | rate ratio | CPU ratio |\n"+
		"| --- | --- | ---: | ---: | ---: | ---: | ---: | ---: |\n", notes)
	within, elections := r.config.rule().Within, 0
	for _, res := range rows {
		elections += res.elections
		for i, c := range res.contenders {
			mean := func(value func(sample) float64) float64 { return res.series(i, value).Mean() }
			work, ratios := fmt.Sprintf("%s (%s)", res.name, count(res.rounds(), "round")), "|"
			if i > 0 {
				work, ratios = "", res.ratio(rateMetric, i).Format(within)+" | "+res.ratio(cpuMetric, i).Format(within)
			}
			cpu := figure(mean(cpuMetric.value), "%.1f")
			if c.nodes > 1 && c.kind != etcdKind { // etcd's client finds the leader itself
				cpu += ifKnown(mean(func(s sample) float64 { return s.cost.asked }), " (%.1f)")
			}
			fmt.Fprintf(b, "| %s | %s | %.0f | %.2f, %.2f | %s | %s | %s |\n", work, c.name, mean(rateMetric.value),
				mean(func(s sample) float64 { return s.p50Millis }), mean(func(s sample) float64 { return s.p99Millis }),
				cpu, figure(res.peakMB(i), "%.0f"), ratios)
		}
	}
	fmt.Fprintf(b, "\ncoordd's clusters of one group held %s during these rows.\n\n", count(elections, "election"))
}
