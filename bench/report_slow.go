package main

import (
	"bytes"
	"fmt"
	"slices"
	"time"
)

// render writes the slow profile's page as Markdown.
func (r *slowRun) render() []byte {
	var b bytes.Buffer
	cfg := r.config.slow
	fmt.Fprintf(&b, "# Results with slow disks and links\n\nMeasured by `make bench-slow` on %s.\n\n"+
		"Every fsync and fdatasync is held to %s by a seccomp filter, and the round trip between nodes to %s by a TCP proxy.\n"+
		"Clients connect to the leader without delay. All servers and the load share one machine, and one program generates\n"+
		"the load for all systems. They take turns of %s, for %s. Figures are medians, ratios are taken within a\n"+
		"round, and the spread between rounds is in parentheses.\n\n",
		r.date.Format(time.DateOnly), cfg.fsync, cfg.rtt, r.config.turn, count(r.results.done, "round"))
	r.renderMachine(&b)
	fmt.Fprintf(&b, "The delays, timed on the idle machine before each round: fdatasync %s ms, round trip %s ms (p50, p99).\n\n",
		p50AndP99(r.results.syncs), p50AndP99(r.results.trips))
	r.renderLoads(&b)
	r.renderRatios(&b)
	r.renderFailures(&b)
	return append(bytes.TrimRight(b.Bytes(), "\n"), '\n')
}

func (r *slowRun) renderLoads(b *bytes.Buffer) {
	fmt.Fprintf(b, "## SET\n\nTimes are p50, p99 in ms. The last two columns are the delays as timed during the load; they grow when the cores\n"+
		"are busy. The open loop has random arrivals over %d connections, and counts latency from the scheduled time.\n\n"+
		"| load | system | per second | latency | fdatasync | round trip |\n| --- | --- | ---: | ---: | ---: | ---: |\n", openLoopClients)
	for _, l := range r.config.slow.loads() {
		for _, sys := range r.systems {
			id := l.cell(sys.name)
			if seen := r.during[id]; seen != nil {
				fmt.Fprintf(b, "| %s | %s | %s | %s | %s | %s |\n", l, sys.name, r.rate(id), r.latency(id), p50AndP99(seen.syncs), p50AndP99(seen.trips))
			}
		}
	}
	fmt.Fprintln(b)
}

func (r *slowRun) renderRatios(b *bytes.Buffer) {
	if len(r.systems) < 2 {
		return
	}
	fmt.Fprintf(b, "## Ratios\n\n| load | %s, to | rate | p50 | p99 |\n| --- | --- | ---: | ---: | ---: |\n", coorddThree)
	for _, other := range r.systems[1:] {
		for _, l := range r.config.slow.loads() {
			fmt.Fprintf(b, "| %s | %s |", l, other.name)
			for _, value := range []func(sample) float64{
				func(s sample) float64 { return s.perSecond },
				func(s sample) float64 { return s.p50Millis },
				func(s sample) float64 { return s.p99Millis },
			} {
				fmt.Fprintf(b, " %s |", withSpread(r.results.ratiosOf(l.cell(coorddThree), l.cell(other.name), value), asRatio))
			}
			fmt.Fprintln(b)
		}
	}
	fmt.Fprintln(b)
}

func p50AndP99(times []time.Duration) string {
	if len(times) == 0 {
		return "-"
	}
	sorted := slices.Sorted(slices.Values(times))
	return fmt.Sprintf("%.2f, %.2f", millis(atPercent(sorted, 0.5)), millis(atPercent(sorted, 0.99)))
}
