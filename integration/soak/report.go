package main

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"coordd/internal/testing/testrig/cluster"
)

// A reading is what was read at one time, and what has come to pass since the one
// before.
type reading struct {
	Seconds   float64     `json:"seconds"` // since the one before
	Turns     int64       `json:"turns"`
	Commands  int64       `json:"commands"`
	Errors    int64       `json:"errors"`
	Elections int64       `json:"elections"`
	P50       float64     `json:"p50_ms"` // of a command that does not wait
	P99       float64     `json:"p99_ms"`
	Still     float64     `json:"still_seconds"` // that the machine stood still at the longest
	Excused   bool        `json:"excused"`       // whether that excuses elections and errors
	Nodes     [][]float64 `json:"nodes"`         // by node, then as in measures
}

// String tells it to people.
func (r reading) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%.0f turns/s, p50 %.1f ms, p99 %.1f ms, errors %d, elections %d, stood still for %.2f s",
		float64(r.Turns)/r.Seconds, r.P50, r.P99, r.Errors, r.Elections, r.Still)
	for i, figures := range r.Nodes {
		fmt.Fprintf(&b, "\n           node %d:", i+1)
		for m, figure := range figures {
			fmt.Fprintf(&b, " %s %s;", measures[m].name, short(figure))
		}
	}
	return b.String()
}

// A report is what a run did and found. It is one line of the file of --record.
type report struct {
	Seed      uint64           `json:"seed"`
	Minutes   float64          `json:"minutes"` // at half load, as wanted
	Commit    string           `json:"commit"`  // of the source; with + where it was changed
	Groups    int              `json:"groups"`
	Capacity  float64          `json:"capacity"` // turns a second
	Turns     map[string]int64 `json:"turns"`    // by name
	Visits    map[string]int64 `json:"visits"`   // by name
	Messages  int64            `json:"messages"` // that subscribers got
	Popped    int64            `json:"popped"`   // by clients that waited
	TimedOut  int64            `json:"timed_out"`
	Commands  int64            `json:"commands"`
	Errors    int64            `json:"errors"` // that are not excused
	Elections int64            `json:"elections"`
	Stills    int              `json:"stills"` // readings in which the machine stood still
	Measures  []result         `json:"measures"`
	Wrong     []string         `json:"wrong"`

	readings []reading
}

// A result is what became of one measure on one node.
type result struct {
	Node     int        `json:"node"` // from 1
	Measure  string     `json:"measure"`
	Points   [5]float64 `json:"points"` // the first, those after each quarter
	Min      float64    `json:"min"`
	Max      float64    `json:"max"`
	Second   float64    `json:"second_quarter"` // the median
	Last     float64    `json:"last_quarter"`   // the median
	Verdict  verdict    `json:"verdict"`
	tolerant tolerance
}

func (rep *report) begin(c config) {
	*rep = report{
		Seed: c.seed, Minutes: c.limit.Minutes(), Commit: cluster.Commit(c.root), Groups: c.groups,
		Turns: map[string]int64{}, Visits: map[string]int64{},
	}
}

func (rep *report) add(r reading) {
	rep.readings = append(rep.readings, r)
	rep.Commands += r.Commands
	if !r.Excused {
		rep.Errors += r.Errors
		rep.Elections += r.Elections
	}
	if r.Still > stillFor.Seconds() {
		rep.Stills++
	}
}

// count takes what the clients did.
func (rep *report) count(l *clients) {
	for i := range mix {
		rep.Turns[mix[i].name] = l.taken[i].Load()
	}
	for i := range visits {
		rep.Visits[visits[i].name] = l.visited[i].Load()
	}
	rep.Messages, rep.Popped, rep.TimedOut = l.messages.Load(), l.popped.Load(), l.timedOut.Load()
}

// conclude judges the readings.
func (rep *report) conclude() {
	if len(rep.readings) == 0 {
		return
	}
	for node := range rep.readings[0].Nodes {
		for m, measure := range measures {
			var series []float64
			for _, r := range rep.readings {
				series = append(series, r.Nodes[node][m])
			}
			rep.Measures = append(rep.Measures, result{
				Node: node + 1, Measure: measure.name, Points: points(series), Min: slices.Min(series), Max: slices.Max(series),
				Second: median(quarter(series, 1)), Last: median(quarter(series, 3)),
				Verdict: judge(series, measure.tolerance), tolerant: measure.tolerance,
			})
		}
	}
}

// points are the first reading and the last of each quarter.
func points(series []float64) (p [5]float64) {
	for i := range p {
		p[i] = series[i*(len(series)-1)/4]
	}
	return p
}

// wrong lists what should not be.
func (rep *report) wrong() (all []string) {
	if rep.Elections > 0 {
		all = append(all, fmt.Sprintf("%d elections, and nobody was hurt", rep.Elections))
	}
	if rep.Errors > 0 {
		all = append(all, fmt.Sprintf("clients saw %d errors", rep.Errors))
	}
	for _, m := range rep.Measures {
		if m.Verdict != flat {
			all = append(all, fmt.Sprintf("node %d, %s: %s, from %s in the second quarter to %s in the last", m.Node, m.Measure, m.Verdict, short(m.Second), short(m.Last)))
		}
	}
	return all
}

// print tells it to people, as Markdown.
func (rep *report) print(w io.Writer) {
	fmt.Fprintf(w, "\nSeed %d, %.1f minutes at half of %.0f turns a second, commit %s, groups %d.\n", rep.Seed, rep.Minutes, rep.Capacity, rep.Commit, rep.Groups)
	fmt.Fprintf(w, "%d commands, %d errors, %d elections; the machine stood still in %d of %d readings.\n\n",
		rep.Commands, rep.Errors, rep.Elections, rep.Stills, len(rep.readings))
	fmt.Fprintln(w, "| measure | node | first | at 1/4 | at 1/2 | at 3/4 | last | least | most | second quarter | last quarter | may rise by | verdict |")
	fmt.Fprintln(w, "|---|---|---|---|---|---|---|---|---|---|---|---|---|")
	for m := range measures {
		for _, r := range rep.Measures {
			if r.Measure == measures[m].name {
				fmt.Fprintln(w, r)
			}
		}
	}
	for _, told := range []struct {
		name string
		of   func(r reading) float64
	}{
		{"turns a second", func(r reading) float64 { return float64(r.Turns) / r.Seconds }},
		{"p50, ms", func(r reading) float64 { return r.P50 }},
		{"p99, ms", func(r reading) float64 { return r.P99 }},
	} {
		rep.printTold(w, told.name, told.of)
	}
	fmt.Fprintln(w)
	if len(rep.Wrong) == 0 {
		fmt.Fprintln(w, "nothing grew")
		return
	}
	fmt.Fprintf(w, "%d things were wrong:\n", len(rep.Wrong))
	for _, wrong := range rep.Wrong {
		fmt.Fprintln(w, "  "+wrong)
	}
}

// printTold adds a row about the clients. It is told and not judged: who else uses the
// machine changes it most.
func (rep *report) printTold(w io.Writer, name string, of func(r reading) float64) {
	var series []float64
	for _, r := range rep.readings {
		series = append(series, of(r))
	}
	if len(series) == 0 {
		return
	}
	fmt.Fprintf(w, "| %s | clients |", name)
	for _, figure := range points(series) {
		fmt.Fprintf(w, " %s |", short(figure))
	}
	fmt.Fprintf(w, " %s | %s | %s | %s | | |\n", short(slices.Min(series)), short(slices.Max(series)),
		short(median(quarter(series, 1))), short(median(quarter(series, 3))))
}

// String is the row of the table.
func (r result) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "| %s | %d |", r.Measure, r.Node)
	for _, figure := range append(r.Points[:], r.Min, r.Max, r.Second, r.Last) {
		fmt.Fprintf(&b, " %s |", short(figure))
	}
	fmt.Fprintf(&b, " %s | %s |", r.tolerant, r.Verdict)
	return b.String()
}

// short is a figure with three places that mean something.
func short(figure float64) string {
	if figure >= 100 {
		return fmt.Sprintf("%.0f", figure)
	}
	return fmt.Sprintf("%.3g", figure)
}
