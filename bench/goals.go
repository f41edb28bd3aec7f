package main

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"time"
)

// goal is something that coordd shall reach, as a number that is measured in each
// round; the median of them decides.
type goal struct {
	name   string // also the key of reasons
	what   string // what the number is
	wanted float64
	most   bool // the number must not be larger; else it must not be smaller
	format string
	values func(*report) []float64
}

// reached judges a median. Nothing measured is nothing reached.
func (g goal) reached(value float64) bool {
	if g.most {
		return value <= g.wanted
	}
	return value >= g.wanted
}

// The marks of a ratio, and of times.
const (
	asRatio   = "%.2f"
	asMillis  = "%.2f ms"
	asSeconds = "%.2f s"
	asCount   = "%.0f"
)

// rateGoals are the least rates of three nodes, as ratios to the baseline.
var rateGoals = []struct {
	workload string
	depth    int
	wanted   float64
}{
	{"SET", 1, 0.9},
	{"SET", 16, 1.2},
	{"GET", 1, 0.8},
	{"GET", 16, 0.9},
	{pickRow, 1, 0.9},
	{"LOCK + UNLOCK", 1, 0.9},
}

// goals are those of the main page, in its order.
func goals() []goal {
	var all []goal
	for _, g := range rateGoals {
		name := fmt.Sprintf("%s -P %d, to %s", g.workload, g.depth, baseline)
		all = append(all, rateGoal(name, cell{g.workload, g.depth, coorddThree}, cell{g.workload, g.depth, baseline}, g.wanted))
	}
	return slices.Concat(all, latencyGoals(), largeGoals(), electionGoals())
}

// groupGoals are those of the groups series.
func groupGoals() []goal {
	l := groupLoads[0]
	return []goal{
		rateGoal("SET -P 1, 4 groups, to 1 group", l.cell(4), l.cell(1), 0.7),
		rateGoal("SET -P 1, 16 groups, to 1 group", l.cell(16), l.cell(1), 0.4),
	}
}

// slowGoals are those of the slow profile.
func slowGoals() []goal {
	toEtcd := func(clients int, wanted float64) goal {
		l := slowLoad{clients: clients}
		return rateGoal(fmt.Sprintf("SET, %s, to %s", l, etcdThree), l.cell(coorddThree), l.cell(etcdThree), wanted)
	}
	return []goal{
		{"SET, 1 client, to one fdatasync and one round trip", "p50 / their medians", 1.3, true, asRatio, func(r *report) []float64 {
			least := millis(percentile(r.results.syncs, 0.5) + percentile(r.results.trips, 0.5))
			return r.results.column(slowLoad{clients: 1}.cell(coorddThree), func(s sample) float64 { return s.p50Millis / least })
		}},
		toEtcd(50, 1.5),
		toEtcd(500, 4),
	}
}

// rateGoal compares rates of the same round.
func rateGoal(name string, id, to cell, wanted float64) goal {
	return goal{name: name, what: "rate / rate", wanted: wanted, format: asRatio,
		values: func(r *report) []float64 { return r.results.ratios(id, to) }}
}

func latencyGoals() []goal {
	return []goal{
		{"SET -P 1, 50 clients, latency", "p99 / p50", 3, true, asRatio, func(r *report) []float64 {
			return r.results.column(cell{"SET", 1, coorddThree}, func(s sample) float64 { return s.p99Millis / s.p50Millis })
		}},
		{"SET -P 1, 50 clients, during snapshots of 1,000,000 keys", "p99.9", 20, true, asMillis, func(r *report) []float64 {
			return r.whileSaving(slices.Index(quantiles[:], 0.999))
		}},
		{"SET, a single client, to two fdatasync and one round trip", "p50 / their medians", 3, true, asRatio, func(r *report) []float64 {
			least := r.leastWrite()
			return r.results.column(cell{loneClient, 1, coorddThree}, func(s sample) float64 { return s.p50Millis / least })
		}},
	}
}

// whileSaving is a quantile (an index into quantiles) of each turn with snapshots, in ms.
func (r *report) whileSaving(quantile int) (millis []float64) {
	for _, row := range r.crowd {
		if len(row.saves) > 0 {
			millis = append(millis, row.quantileMillis[quantile])
		}
	}
	return millis
}

// leastWrite is the time of the leader's sync, a round trip and a follower's sync in
// sequence, in ms.
func (r *report) leastWrite() float64 {
	return 2*millis(percentile(r.results.syncs, 0.5)) + millis(percentile(r.results.trips, 0.5))
}

func largeGoals() []goal {
	return []goal{
		{"memory of 1,000,000 small strings, to " + redisAlone, "resident / resident", 1.3, true, asRatio, func(r *report) []float64 {
			if len(r.large) < 2 {
				return nil
			}
			return []float64{r.large[1].resident / r.large[0].resident}
		}},
		{"restart with 1,000,000 keys, to " + redisAlone, "time / time", 1, true, asRatio, func(r *report) (all []float64) {
			if len(r.large) < 2 {
				return nil
			}
			for i := range min(len(r.large[0].restarts), len(r.large[1].restarts)) {
				all = append(all, r.large[1].restarts[i]/r.large[0].restarts[i])
			}
			return all
		}},
	}
}

func electionGoals() []goal {
	return []goal{
		{"false elections under load", "elections in a round", 0, true, asCount, func(r *report) []float64 {
			// One in any round is one too many, so the largest counts.
			if len(r.results.elections) == 0 {
				return nil
			}
			return []float64{slices.Max(r.results.elections)}
		}},
	}
}

// renderGoals writes the table of what is wanted and what was reached.
func (r *report) renderGoals(b *bytes.Buffer) {
	fmt.Fprintf(b, "## Goals\n\nRequests go to the leader of three nodes unless noted. Values are medians of per-round results, with the spread\n"+
		"between rounds in parentheses. Load ran for %s in all.\n\n", r.results.loaded.Round(time.Second))
	r.renderGoalTable(b, goals())
}

func (r *report) renderGoalTable(b *bytes.Buffer, all []goal) {
	fmt.Fprintf(b, "| | metric | target | measured | |\n| --- | --- | ---: | ---: | --- |\n")
	for _, g := range all {
		values := g.values(r)
		sign := ">="
		if g.most {
			sign = "<="
		}
		fmt.Fprintf(b, "| %s | %s | %s %s | %s | %s |\n", g.name, g.what, sign, fmt.Sprintf(g.format, g.wanted),
			withSpread(values, g.format), g.verdict(median(values)))
	}
	fmt.Fprintln(b)
}

// verdict says how it went, and what is known of why not.
func (g goal) verdict(value float64) string {
	verdict, why := "not reached", reasons[g.name]
	switch {
	case math.IsNaN(value):
		return "not measured"
	case g.reached(value):
		return "reached"
	}
	if why != "" {
		verdict += ": " + why
	}
	return verdict
}
