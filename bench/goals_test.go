package main

import (
	"math"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestGoalsHaveNamesOfTheirOwn(t *testing.T) {
	names := map[string]bool{}
	for _, g := range slices.Concat(goals(), groupGoals(), slowGoals()) {
		if names[g.name] {
			t.Errorf("two goals are called %q", g.name)
		}
		names[g.name] = true
	}
	for name := range knees {
		if !slices.Contains(growthNames(), name) {
			t.Errorf("a knee is explained in %q, which is no series", name)
		}
	}
	for name, why := range reasons {
		if !names[name] {
			t.Errorf("a reason is given for %q, which is no goal", name)
		}
		if strings.ContainsAny(why, "|\n") {
			t.Errorf("the reason of %q breaks the table", name)
		}
	}
}

// Goals look rows up by name: a row that is called otherwise would be a goal
// that is never measured.
func TestGoalsFindTheirRows(t *testing.T) {
	res := newResults(1)
	res.done, res.elections = 1, []float64{0}
	fast := sample{perSecond: 1000, p50Millis: 1, p99Millis: 2}
	for _, depth := range depths {
		for _, target := range append(columns, etcdThree) {
			for _, w := range workloads {
				res.add(cell{w.name, depth, target}, 0, fast)
			}
			for _, j := range jobs {
				res.add(cell{j.name, depth, target}, 0, fast)
			}
		}
	}
	res.syncs, res.trips = []time.Duration{1000}, []time.Duration{1000}
	rep := &report{results: res,
		large: []largeRow{{resident: 100, restarts: []float64{2}}, {resident: 120, restarts: []float64{1}}},
		crowd: []crowdRow{{sample: fast}, {saves: []float64{1}, sample: fast}}}
	for _, g := range goals() {
		if value := median(g.values(rep)); math.IsNaN(value) {
			t.Errorf("%s is not found", g.name)
		}
	}
}

func TestVerdict(t *testing.T) {
	atLeast, atMost := goal{name: "a", wanted: 2}, goal{name: "b", wanted: 2, most: true}
	for _, c := range []struct {
		goal  goal
		value float64
		want  string
	}{
		{atLeast, 2, "reached"},
		{atLeast, 1.99, "not reached"},
		{atMost, 2, "reached"},
		{atMost, 2.01, "not reached"},
		{atLeast, math.NaN(), "not measured"},
		{atMost, math.NaN(), "not measured"},
	} {
		if got := c.goal.verdict(c.value); got != c.want {
			t.Errorf("%s, wanted %v, measured %v: %q, want %q", c.goal.name, c.goal.wanted, c.value, got, c.want)
		}
	}
}

// One election in one round is a false one, however many rounds had none.
func TestOneElectionIsOneTooMany(t *testing.T) {
	rep := testReport()
	rep.results.elections = []float64{0, 0, 1, 0, 0}
	for _, g := range goals() {
		if strings.HasPrefix(g.name, "false elections") && g.reached(median(g.values(rep))) {
			t.Error("reached in spite of an election")
		}
	}
}
