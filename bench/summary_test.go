package main

import (
	"bytes"
	"slices"
	"strings"
	"testing"
)

func TestGrowthNotesNameTheirSeries(t *testing.T) {
	for name := range growthNotes {
		if !slices.Contains(growthNames(), name) {
			t.Errorf("there is a note on %q, which is not a series", name)
		}
	}
}

// The summary looks rows up by name, so a renamed workload would leave a gap.
func TestSummaryFindsItsRows(t *testing.T) {
	res := newResults(1)
	for _, depth := range depths {
		for _, column := range columns {
			for _, w := range workloads {
				res.add(cell{w.name, depth, column}, 0, sample{perSecond: 1000})
			}
			for _, j := range jobs {
				res.add(cell{j.name, depth, column}, 0, sample{perSecond: 1000})
			}
		}
	}
	var page bytes.Buffer
	(&report{results: res}).renderSummary(&page)
	if n := strings.Count(page.String(), "| 1.00 | 1.00 |\n"); n != len(summaryRows) {
		t.Errorf("%d of %d rows have figures:\n%s", n, len(summaryRows), &page)
	}
}

// A median would hide an election that happened in only one round.
func TestSummaryShowsASingleElection(t *testing.T) {
	rep := testReport()
	rep.results.elections = []float64{0, 0, 1, 0, 0}
	if page := string(rep.render()); !strings.Contains(page, "elections in a round was 1.") {
		t.Errorf("the page hides the election:\n%s", page)
	}
}
