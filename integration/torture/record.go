//go:build linux

package main

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"coordd/internal/testing/testrig/cluster"
)

// A report is what a run did and found. It is one line of the file of --record.
type report struct {
	Seed       uint64         `json:"seed"`
	Minutes    float64        `json:"minutes"`           // of faults, as wanted
	Took       float64        `json:"seconds"`           // in all
	Commit     string         `json:"commit"`            // of the source; with + where it was changed
	Nodes      int            `json:"nodes"`             // that founded the cluster
	Settings   []string       `json:"settings"`          // of the server
	Old        bool           `json:"old,omitzero"`      // whether another coordd took part
	Lasting    bool           `json:"lasting,omitzero"`  // whether nothing had a deadline
	Faults     map[string]int `json:"faults"`            // how often each was made
	Judged     map[string]int `json:"judged"`            // operations of each kind
	Keys       int            `json:"keys"`              // that they worked on
	Unknown    int64          `json:"unknown"`           // operations of which nothing can be known
	Refused    int64          `json:"refused"`           // operations that changed nothing, by their answer
	Undecided  int64          `json:"undecided"`         // histories that there was no time to judge
	Checks     map[string]int `json:"checks"`            // how often each thing was looked at
	Sharding   map[string]int `json:"sharding,omitzero"` // reshards and moves
	Stills     int64          `json:"stills"`            // how often the machine itself stood still
	Verdict    string         `json:"verdict"`           // held or broken
	Violations []string       `json:"violations"`        // what was wrong
}

func (rep *report) begin(c config) {
	*rep = report{
		Seed: c.seed, Minutes: c.limit.Minutes(), Commit: cluster.Commit(c.root), Nodes: c.nodes,
		Old: c.old != "" || c.mixed, Faults: map[string]int{}, Judged: map[string]int{}, Checks: map[string]int{},
	}
	for _, name := range c.faults {
		rep.Faults[name] = 0
	}
}

// print tells it to people.
func (rep *report) print(w io.Writer) {
	fmt.Fprintf(w, "\nseed %d, %.1f minutes, commit %s\n\n", rep.Seed, rep.Minutes, rep.Commit)
	table := func(title string, counts map[string]int) {
		fmt.Fprintln(w, title)
		for _, name := range slices.Sorted(maps.Keys(counts)) {
			fmt.Fprintf(w, "  %-24s %7d\n", name, counts[name])
		}
	}
	table("faults made", rep.Faults)
	table("operations judged", rep.Judged)
	table("looked at", rep.Checks)
	if rep.Sharding != nil {
		table("sharding", rep.Sharding)
	}
	fmt.Fprintf(w, "keys %d; outcomes unknown %d; refused without a change %d; histories not judged, for lack of time %d; the machine stood still %d times\n\n",
		rep.Keys, rep.Unknown, rep.Refused, rep.Undecided, rep.Stills)
	if rep.Verdict == held {
		fmt.Fprintln(w, "everything held")
		return
	}
	fmt.Fprintf(w, "%d things were wrong:\n", len(rep.Violations))
	for _, v := range rep.Violations {
		fmt.Fprintln(w, "  "+v)
	}
}

// The verdicts.
const (
	held   = "held"
	broken = "broken"
)

// end takes what came of the run.
func (rep *report) end(took time.Duration, violations []string) {
	rep.Took, rep.Violations, rep.Verdict = took.Seconds(), violations, held
	if len(violations) > 0 {
		rep.Verdict = broken
	}
}
