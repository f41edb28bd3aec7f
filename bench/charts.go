package main

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"

	"coordd/bench/internal/chart"
)

// picture is one chart of the page.
type picture struct {
	file  string
	title string
	draw  func(r *report, title string) []byte
}

// pictures are all of them, in the order of the page.
var pictures = []picture{
	{"throughput-p1.svg", "Requests per second, 50 clients, -P 1", func(r *report, title string) []byte { return r.drawRates(title, 1) }},
	{"throughput-p16.svg", "Requests per second, 50 clients, -P 16", func(r *report, title string) []byte { return r.drawRates(title, 16) }},
	{"latency.svg", "Latency of SET, one value per request, 50 clients", (*report).drawLatency},
}

// chartsDir is the folder of the pictures, as the page names it.
const chartsDir = "charts"

func renderCharts(b *bytes.Buffer) {
	for _, p := range pictures {
		fmt.Fprintf(b, "![%s](%s/%s)\n\n", p.title, chartsDir, p.file)
	}
}

// writeCharts writes all pictures into a folder.
func (r *report) writeCharts(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	var errs []error
	for _, p := range pictures {
		errs = append(errs, os.WriteFile(filepath.Join(dir, p.file), p.draw(r, p.title), 0o644))
	}
	return errors.Join(errs...)
}

// chartRows are the most common commands; the others would make the
// pictures longer and no clearer.
var chartRows = []string{"SET", "GET", "INCR", "LPUSH", "RPOP", "SADD"}

func (r *report) drawRates(title string, depth int) []byte {
	bars := chart.Bars{Title: title, XLabel: "requests per second", Groups: chartRows}
	for _, column := range columns {
		series := chart.Series{Name: column}
		for _, row := range chartRows {
			rates := r.results.column(cell{row, depth, column}, func(s sample) float64 { return s.perSecond })
			series.Y = append(series.Y, median(rates))
		}
		bars.Series = append(bars.Series, series)
	}
	return bars.SVG()
}

// drawLatency shows how the slowest operations grow apart from the others: each
// mark of the axis stands for ten times fewer operations than the one before.
func (r *report) drawLatency(title string) []byte {
	lines := chart.Lines{Title: title, XLabel: "part of all operations", YLabel: "ms, at most", LogX: true, LogY: true}
	const row = "SET, one value per request"
	for _, column := range jobColumns {
		id := cell{row, 1, column}
		if r.results.samples[id] == nil {
			continue
		}
		var y []float64
		for i := range quantiles {
			y = append(y, median(r.results.column(id, func(s sample) float64 { return s.quantileMillis[i] })))
		}
		lines.Series = append(lines.Series, latencyLine(column, y))
	}
	if r.crowd != nil {
		y := make([]float64, len(quantiles))
		for i := range quantiles {
			y[i] = median(r.whileSaving(i))
		}
		lines.Series = append(lines.Series, latencyLine(coorddThree+", during snapshots", y))
	}
	for _, q := range []float64{0.25, 0.5, 0.9, 0.99, 0.999} {
		lines.XTicks = append(lines.XTicks, chart.Tick{At: rarity(q), Text: quantileName(q)})
	}
	return lines.SVG()
}

// latencyLine leaves out the fastest and the slowest operation, which have no
// place on the axis.
func latencyLine(name string, byQuantile []float64) chart.Series {
	s := chart.Series{Name: name}
	for i, q := range quantiles {
		if q > 0 && q < 1 {
			s.X, s.Y = append(s.X, rarity(q)), append(s.Y, byQuantile[i])
		}
	}
	return s
}

// rarity is one in how many operations is slower than a quantile.
func rarity(q float64) float64 { return 1 / math.Max(1-q, 1e-9) }

// whileSaving is a quantile (an index into quantiles) of each turn with snapshots, in ms.
func (r *report) whileSaving(quantile int) (millis []float64) {
	for _, row := range r.crowd {
		if len(row.saves) > 0 {
			millis = append(millis, row.quantileMillis[quantile])
		}
	}
	return millis
}
