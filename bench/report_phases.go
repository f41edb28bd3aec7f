package main

import (
	"bytes"
	"fmt"
	"strings"
)

// What is measured after the rounds. A phase that did not take place has no
// section.

func (r *report) renderLarge(b *bytes.Buffer) {
	if r.large == nil {
		return
	}
	fmt.Fprintf(b, "## %d small strings\n\nKeys and values of 16 bytes, set one by one. Memory is RSS growth shortly after the last write. The server's own\n"+
		"count is in parentheses; coordd's includes uncollected garbage. Restart time runs from process start, after a clean\n"+
		"shutdown, until all keys are served. Redis loads its AOF, with default rewrite settings.\n\n| | bytes per key | restart, s |\n| --- | ---: | ---: |\n", largeKeys)
	for _, row := range r.large {
		fmt.Fprintf(b, "| %s | %.0f (%.0f) | %s |\n", row.name, row.resident, row.used,
			figure(median(row.restarts), "%.2f")+ifKnown(spread(row.restarts)*100, " (%.0f %%)"))
	}
	fmt.Fprintln(b)
}

func (r *report) renderCrowd(b *bytes.Buffer) {
	if r.crowd == nil {
		return
	}
	var heads []string
	for _, q := range quantiles[2:] {
		heads = append(heads, quantileName(q))
	}
	fmt.Fprintf(b, "## 50 clients while snapshots are taken\n\nSET at the leader of three nodes that hold %d keys, for %s; alternately without snapshots and with\n"+
		"continuous snapshots on all three. Latency in ms.\n\n| snapshots | each took, s | SET per second | %s |\n| ---: | ---: | ---: |%s\n",
		pauseSize, crowdTime, strings.Join(heads, " | "), strings.Repeat(" ---: |", len(heads)))
	for _, row := range r.crowd {
		fmt.Fprintf(b, "| %d | %s | %.0f |", len(row.saves), figure(median(row.saves), "%.2f"), row.perSecond)
		for _, v := range row.quantileMillis[2:] {
			fmt.Fprintf(b, " %.2f |", v)
		}
		fmt.Fprintln(b)
	}
	fmt.Fprintln(b)
}

// quantileName is p50, p99.9 and so on.
func quantileName(q float64) string {
	switch q {
	case 0:
		return "fastest"
	case 1:
		return "slowest"
	}
	return fmt.Sprintf("p%g", q*100)
}
