package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"coordd/bench/internal/chart"
)

// chartsDir is the directory of the charts, relative to the page.
const chartsDir = "charts"

// rateChart shows three nodes beside Redis with replicas, at one pipeline depth.
func (r *report) rateChart(depth int) (file string, bars chart.Bars) {
	suffix := fmt.Sprintf(" -P %d", depth)
	bars = chart.Bars{Title: "Requests per second, 50 clients," + suffix, XLabel: "requests per second",
		Series: []chart.Series{{Name: coorddThree}, {Name: redisReplicas}}}
	for _, res := range r.rows {
		work, three := strings.CutPrefix(res.name, "3 nodes: ")
		work, atDepth := strings.CutSuffix(work, suffix)
		if !three || !atDepth {
			continue
		}
		bars.Groups = append(bars.Groups, work)
		for i := range bars.Series {
			bars.Series[i].Y = append(bars.Series[i].Y, res.series(i, rateMetric.value).Mean())
		}
	}
	return fmt.Sprintf("throughput-p%d.svg", depth), bars
}

func (r *report) renderCharts(b *bytes.Buffer) {
	for _, depth := range depths {
		if file, bars := r.rateChart(depth); r.config.charts != "" && len(bars.Groups) > 0 {
			fmt.Fprintf(b, "![%s](%s/%s)\n\n", bars.Title, chartsDir, file)
		}
	}
}

func (r *report) writeCharts() (err error) {
	dir := r.config.charts
	for _, depth := range depths {
		if file, bars := r.rateChart(depth); dir != "" && len(bars.Groups) > 0 {
			err = errors.Join(err, os.MkdirAll(dir, 0o755), os.WriteFile(filepath.Join(dir, file), bars.SVG(), 0o644))
		}
	}
	return err
}
