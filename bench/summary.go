package main

import (
	"bytes"
	"fmt"
	"slices"
	"time"
)

// asRatio is the format of a ratio.
const asRatio = "%.2f"

// summaryRows are the workloads in the summary of the main page.
var summaryRows = []struct {
	workload string
	depth    int
}{
	{"SET", 1},
	{"SET", 16},
	{"GET", 1},
	{"GET", 16},
	{pickRow, 1},
	{"LOCK + UNLOCK", 1},
}

// renderSummary compares three nodes with both versions of Redis.
func (r *report) renderSummary(b *bytes.Buffer) {
	fmt.Fprintf(b, "## Summary\n\nThe rate at the leader of three coordd nodes, as a ratio to Redis's in the same round. The spread between rounds is in\n"+
		"parentheses. Redis 8 is version %s. The [profiles](NOTES.md#profiles) show where the time goes.\n\n"+
		"| | %s | %s |\n| --- | ---: | ---: |\n", orUnknown(r.machine.redis8), baseline, redis8Replicas)
	for _, row := range summaryRows {
		ratioTo := func(other string) string {
			ours, theirs := cell{row.workload, row.depth, coorddThree}, cell{row.workload, row.depth, other}
			return withSpread(r.results.ratios(ours, theirs), asRatio)
		}
		fmt.Fprintf(b, "| %s -P %d | %s | %s |\n", row.workload, row.depth, ratioTo(baseline), ratioTo(redis8Replicas))
	}
	fmt.Fprintf(b, "\nLoad ran for %s in all.", r.results.loaded.Round(time.Second))
	if len(r.results.elections) > 0 {
		fmt.Fprintf(b, " The largest number of elections in a round was %.0f.", slices.Max(r.results.elections))
	}
	fmt.Fprintf(b, "\n\n")
}
