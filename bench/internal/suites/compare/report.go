package compare

import (
	"fmt"
	"slices"
	"strings"

	"coordd/bench/internal/chart"
	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/bench/internal/stats"
	"coordd/bench/internal/system"
)

const method = `All servers and the load share one machine, with %d clients and %d random keys. Every Redis has ` + "`appendfsync always`" + `.
Its replicas are asynchronous: a failover can lose what was acknowledged. coordd with three nodes acknowledges a write
when two of them have it on disk, and its reads are linearizable. The load goes to the leader.

Each row starts new processes, which take turns of at least %s. Figures are geometric means over the rounds. Ratios are
taken within a round, and have their 95%% interval in parentheses. A row is repeated until that interval is within %.3g%%,
or it runs out of rounds or time; %s marks a wider one. On a shared host, rates can change threefold within an hour, and ratios
by a third. So compare only the ratios of one row.`

const primaryNotes = `### Commands and scripts

CPU time is per operation, summed over all nodes until they are idle again. It includes snapshots and Redis's forked AOF
rewrites. The part of the node that receives the load is in parentheses. RSS is the peak of the largest node. The ratios
divide the row's first system by the one on their line.

- The load is redis-benchmark, and the [scripts](internal/suites/compare/scripts.go) are called by EVALSHA.
- With 16 groups the leaders are spread evenly, and the load goes to one node.
- BullMQ's operation is a job, from ` + "`add`" + ` until it is completed. One Node.js process has 50 producers and a worker with
  a concurrency of 50. Latency includes the wait in the queue.`

const secondaryNotes = `### Other systems and coordination commands

All systems have three nodes.

- WAITAOF: Redis gets ` + "`WAITAOF 1 1 0`" + ` in the same write as each command or pipeline. Both systems then acknowledge only
  what two nodes have on disk, though a Redis failover can still lose it. A lock waits when it is taken, not when released.
  One more client sends WAIT every 10 ms, or Redis would stall for up to a second whenever all clients wait.
- etcd has its default settings and its own Go client, with a connection per client. Its lock is ` + "`concurrency.Mutex`" + `.
  That gRPC client takes more of the shared cores than the others do. The linearizable GETs read one key.
- Redis does PICK by a script with INCR and LINDEX, and LOCK and UNLOCK by SET NX PX and a compare-and-delete script.
- Lock handoff: 100 clients contend for one lock. Latency runs from a release until the next client learns of its grant,
  and the rate is the inverse of the mean. A BLPOP token is lost if its holder dies.`

func report(b *runner.B, results []*result, redis8Binary string) {
	where := func(primary bool) []*result {
		return slices.DeleteFunc(slices.Clone(results), func(r *result) bool { return r.primary != primary })
	}
	peers := []string{b.RedisVersion(b.Redis)}
	if redis8Binary != "" {
		peers = append(peers, b.RedisVersion(redis8Binary))
	}
	b.Machine()
	b.Section("Main benchmark", append(peers, b.EtcdVersion(), b.UhahaVersion())...)
	b.Text(method, load.Clients, load.Keyspace, load.ShortestTurn(b.Turn), 100*b.Rule.Within, stats.WideMark)
	for _, depth := range depths {
		if bars := rateChart(results, depth); len(bars.Groups) > 0 {
			b.Chart(fmt.Sprintf("throughput-p%d.svg", depth), bars.Title, bars.SVG())
		}
	}
	printRows(b, primaryNotes, where(true))
	printRows(b, secondaryNotes, where(false))
}

// printRows prints a table with a line for each contender.
func printRows(b *runner.B, notes string, results []*result) {
	if len(results) == 0 {
		return
	}
	b.Text("%s", notes)
	b.Table(2, "work | system | per second | p50, p99 in ms | CPU, us | RSS, MB | rate ratio | CPU ratio")
	elections := 0
	for _, r := range results {
		elections += r.elections
		for i, c := range r.contenders {
			mean := func(value func(load.Sample) float64) float64 { return stats.Of(r.samples[i], value).Mean() }
			work, ratios, asked := fmt.Sprintf("%s (%s)", r.name, runner.Count(r.rounds(), "round")), "|", ""
			if i > 0 {
				work, ratios = "", r.ratio(rate, i).Format(b.Rule.Within)+" | "+r.ratio(cpu, i).Format(b.Rule.Within)
			}
			if micros := mean(func(s load.Sample) float64 { return s.Cost.Asked }); c.Size > 1 && c.Kind != system.KindEtcd && micros > 0 {
				asked = fmt.Sprintf(" (%.1f)", micros)
			}
			b.Row("%s | %s | %.0f | %.2f, %.2f | %.1f%s | %.0f | %s", work, c.Name, mean(load.Rate), mean(load.P50), mean(load.P99),
				mean(cpu), asked, r.peakMB[i], ratios)
		}
	}
	b.Text("coordd's clusters of one group held %s during these rows.", runner.Count(elections, "election"))
}

// rateChart shows three nodes beside Redis with replicas, at one pipeline depth.
func rateChart(results []*result, depth int) chart.Bars {
	suffix := fmt.Sprintf(" -P %d", depth)
	bars := chart.Bars{Title: "Requests per second, 50 clients," + suffix, XLabel: "requests per second",
		Series: []chart.Series{{Name: coordd.Name}, {Name: redis.Name}}}
	for _, r := range results {
		work, three := strings.CutPrefix(r.name, "3 nodes: ")
		work, atDepth := strings.CutSuffix(work, suffix)
		if !three || !atDepth {
			continue
		}
		bars.Groups = append(bars.Groups, work)
		for i := range bars.Series {
			bars.Series[i].Y = append(bars.Series[i].Y, stats.Of(r.samples[i], load.Rate).Mean())
		}
	}
	return bars
}
