package main

import (
	"bytes"
	"fmt"
	"math"
	"strings"
	"time"
)

// report is the page, before it is rendered.
type report struct {
	date    time.Time
	config  config
	machine machine
	results *results
	rows    []*rowResult // of the main benchmark

	// The phases; nil if one was not measured.
	large  []largeRow
	crowd  []crowdRow
	pauses []pauseRow
}

// asRatio is the format of a ratio.
const asRatio = "%.2f"

// render writes the page as Markdown.
func (r *report) render() []byte {
	var b bytes.Buffer
	fmt.Fprintf(&b, "# Benchmark results\n\n")
	fmt.Fprintf(&b, "Measured by `make bench` on %s.\n\n", r.date.Format(time.DateOnly))
	r.renderMethod(&b)
	r.renderSummary(&b)
	r.renderMachine(&b)
	r.renderCharts(&b)
	r.renderRows(&b, primaryNotes, r.rowsWhere(true))
	r.renderRows(&b, secondaryNotes, r.rowsWhere(false))
	r.renderLarge(&b)
	r.renderCrowd(&b)
	renderPauses(&b, r.pauses)
	r.renderFailures(&b)
	return append(bytes.TrimRight(b.Bytes(), "\n"), '\n')
}

func (r *report) renderFailures(b *bytes.Buffer) {
	if len(r.results.failures) == 0 {
		return
	}
	fmt.Fprintf(b, "## Failed\n\n")
	for _, failure := range r.results.failures {
		fmt.Fprintf(b, "- %s\n", strings.ReplaceAll(failure, "\n", "; "))
	}
	fmt.Fprintln(b)
}

func (r *report) renderMachine(b *bytes.Buffer) {
	m := r.machine
	if r.config.coordd != "" {
		m.coordd = r.config.coordd
	}
	fmt.Fprintf(b, "| machine | |\n| --- | --- |\n")
	fmt.Fprintf(b, "| CPU | %s, %s |\n", m.cpu, count(m.cores, "core"))
	fmt.Fprintf(b, "| memory | %s |\n", m.memory)
	fmt.Fprintf(b, "| kernel | %s |\n", m.kernel)
	disk := m.filesystem
	if disk == "tmpfs" {
		disk += " (in memory: nothing here was written to a disk)"
	}
	fmt.Fprintf(b, "| file system of the data | %s |\n", disk)
	fmt.Fprintf(b, "| fdatasync of 512 bytes | median %s, p99 %s |\n",
		micros(percentile(r.results.syncs, 0.5)), micros(percentile(r.results.syncs, 0.99)))
	fmt.Fprintf(b, "| coordd | %s |\n| Redis | %s |\n| etcd | %s |\n| uhaha | %s |\n| Go | %s |\n\n", m.coordd, m.redis, m.etcd, m.uhaha, m.goVersion)
}

// rate is a cell's operations a second, and how far the rounds lie apart.
func (r *report) rate(id cell) string {
	return withSpread(r.results.column(id, func(s sample) float64 { return s.perSecond }), "%.0f")
}

// withSpread is the median of per-round values, and how far they lie apart.
func withSpread(values []float64, format string) string {
	return figure(median(values), format) + ifKnown(spread(values)*100, " (%.0f %%)")
}

// latency is a cell's median and 99th percentile, in ms.
func (r *report) latency(id cell) string {
	p50 := r.results.column(id, func(s sample) float64 { return s.p50Millis })
	p99 := r.results.column(id, func(s sample) float64 { return s.p99Millis })
	return figure(median(p50), "%.2f") + ifKnown(median(p99), ", %.2f")
}

// figure is a number, or a dash for one that was not measured.
func figure(value float64, format string) string {
	if math.IsNaN(value) {
		return "-"
	}
	return fmt.Sprintf(format, value)
}

func ifKnown(value float64, format string) string {
	if math.IsNaN(value) {
		return ""
	}
	return fmt.Sprintf(format, value)
}

func count(n int, thing string) string {
	if n == 1 {
		return "1 " + thing
	}
	return fmt.Sprintf("%d %ss", n, thing)
}

func micros(d time.Duration) string {
	return fmt.Sprintf("%d us", d.Microseconds())
}
