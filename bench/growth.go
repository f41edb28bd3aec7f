package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"coordd/bench/internal/chart"
)

// How cost grows is measured by series of points: everything stays the same but
// for one number. A series has its own servers and can be measured alone.

// growth is one series.
type growth struct {
	name   string // of -scale
	title  string
	text   string // what is measured, for the page
	limit  time.Duration
	points func(ctx context.Context, c *curves, dir, binary string) error
}

// pointTime is how long one load of one point lasts.
const pointTime = 2 * time.Second

var growths = []growth{
	{"clients", "Clients", "SET and GET at the leader of three nodes, without pipelining.", 3 * time.Minute, growClients},
	{"values", "Size of values", "SET and GET of 100 keys at the leader of three nodes, 50 clients.", 3 * time.Minute, growValues},
	{"keys", "Keys", "SET by 50 clients at the leader of three nodes, by number of keys (16-byte keys and values), without and\n" +
		"with snapshots. Memory is the leader's growth.", 10 * time.Minute, growKeys},
	{"groups", "Groups", "SET and GET at one of three nodes by number of groups, with leaders spread evenly, 50 clients. The clusters take\n" +
		"short turns under redis-benchmark and are suspended in between; figures are medians over the rounds.", 10 * time.Minute, growGroups},
	{"nodes", "Nodes", "SET and GET at the leader, 50 clients.", 3 * time.Minute, growNodes},
	{"blocked", "Blocked clients", "Clients block in BLPOP on separate lists at the leader of three nodes, while 50 others send SET. Wake latency\n" +
		"runs from an LPUSH until the blocked client has the element.", 4 * time.Minute, growBlocked},
}

// names of all series.
func growthNames() (names []string) {
	for _, g := range growths {
		names = append(names, g.name)
	}
	return names
}

// chosenGrowths are the series named, separated by commas, or all.
func chosenGrowths(names string) ([]growth, error) {
	if names == "all" {
		return growths, nil
	}
	var chosen []growth
	for name := range strings.SplitSeq(names, ",") {
		i := slices.Index(growthNames(), name)
		if i < 0 {
			return nil, fmt.Errorf("-scale %s: there is no series %q; there are %s", names, name, strings.Join(growthNames(), ", "))
		}
		chosen = append(chosen, growths[i])
	}
	return chosen, nil
}

// measureGrowth measures the series and writes a section for each. One that fails
// is told of with what it has.
func measureGrowth(ctx context.Context, chosen []growth, page *report, dir, binary, chartDir string) ([]byte, error) {
	var b bytes.Buffer
	fmt.Fprintf(&b, "# Scaling results\n\nMeasured by `make bench-scale` on %s.\n\n"+
		"All servers and the load share one machine, and unless noted the load generator is bench's own and every point\n"+
		"is measured once, for %s: trust trends over several points, not single steps.\n\n", page.date.Format(time.DateOnly), pointTime)
	page.renderMachine(&b)
	var failed []error
	for _, g := range chosen {
		began := time.Now()
		c := &curves{name: g.name, title: g.title, rounds: page.config.rounds}
		bounded, cancel := context.WithTimeout(ctx, g.limit)
		growthDir := filepath.Join(dir, g.name)
		err := g.points(bounded, c, growthDir, binary)
		cancel()
		_ = os.RemoveAll(growthDir) // makes room on the disk; what is left goes with dir
		if err == nil && chartDir != "" {
			err = c.writeCharts(chartDir)
		}
		c.render(&b, g.text, err)
		if err != nil {
			failed = append(failed, fmt.Errorf("%s: %w", g.name, err))
		}
		fmt.Fprintf(os.Stderr, "%s: %s\n", g.name, time.Since(began).Round(time.Second))
		if page.config.out != "-" {
			fmt.Print(c.summary)
		}
		if ctx.Err() != nil {
			break
		}
	}
	return append(bytes.TrimRight(b.Bytes(), "\n"), '\n'), errors.Join(failed...)
}

// curves are what one series has given so far.
type curves struct {
	name   string
	title  string
	points []curvePoint
	loads  []string // names of what was measured at each point, in order
	extras []extra

	rounds  int    // for a series that measures each point several times
	summary string // Markdown that follows the table
}

// extra is a further column, with a picture of its own.
type extra struct {
	name   string
	unit   string
	format string
}

// curvePoint is one line of the table.
type curvePoint struct {
	x       float64
	label   string
	samples map[string]sample
	extras  map[string]float64
}

// add begins the next point.
func (c *curves) add(x float64, label string) *curvePoint {
	c.points = append(c.points, curvePoint{x, label, map[string]sample{}, map[string]float64{}})
	return &c.points[len(c.points)-1]
}

// run puts a load on a server for pointTime and keeps what came of it.
func (c *curves) run(ctx context.Context, p *curvePoint, name, addr string, clients, depth int, steps []step) error {
	over, end := atMost(pointTime)
	defer end()
	s, err := load{clients: clients, depth: depth, requests: math.MaxInt, steps: steps, over: over}.run(ctx, addr)
	if err != nil {
		return fmt.Errorf("%s, %s: %w", p.label, name, err)
	}
	c.keep(p, name, s)
	return nil
}

// costExtras are the columns of runCosted.
var costExtras = []extra{{"CPU of the receiving node", "us per SET", "%.1f"}, {"CPU of each other node", "us per SET", "%.1f"}, {"SETs", "per entry", "%.1f"}}

// runCosted is run, and keeps what it has cost the nodes.
func (c *curves) runCosted(ctx context.Context, p *curvePoint, name string, to target, clients, depth int, steps []step) error {
	before, err := readCounters(ctx, to)
	if err != nil {
		return err
	}
	if err := c.run(ctx, p, name, to.addr, clients, depth, steps); err != nil {
		return err
	}
	after, err := readCounters(ctx, to)
	if err != nil {
		return err
	}
	spent := costOf(to, before, after, p.samples[name].operations)
	for i, v := range []float64{spent.asked, spent.others, spent.perEntry} {
		p.extras[costExtras[i].name] = v
	}
	return nil
}

// keep records a sample of a point.
func (c *curves) keep(p *curvePoint, name string, s sample) {
	if !slices.Contains(c.loads, name) {
		c.loads = append(c.loads, name)
	}
	p.samples[name] = s
}

// render writes the section: table, pictures, and what went wrong.
func (c *curves) render(b *bytes.Buffer, text string, failed error) {
	fmt.Fprintf(b, "## %s\n\n%s\n\n| |", c.title, text)
	for _, name := range c.loads {
		fmt.Fprintf(b, " %s per second | p50, ms | p99, ms | p99.9, ms |", name)
	}
	for _, e := range c.extras {
		fmt.Fprintf(b, " %s, %s |", e.name, e.unit)
	}
	fmt.Fprintf(b, "\n| ---: |%s\n", strings.Repeat(" ---: |", 4*len(c.loads)+len(c.extras)))
	for _, p := range c.points {
		fmt.Fprintf(b, "| %s |", p.label)
		for _, name := range c.loads {
			s, known := p.samples[name]
			if !known {
				fmt.Fprintf(b, " - | - | - | - |")
				continue
			}
			fmt.Fprintf(b, " %.0f | %.2f | %.2f | %s |", s.perSecond, s.p50Millis, s.p99Millis, figure(s.quantileMillis[slices.Index(quantiles[:], 0.999)], "%.2f"))
		}
		for _, e := range c.extras {
			fmt.Fprintf(b, " %s |", figure(p.extra(e.name), e.format))
		}
		fmt.Fprintln(b)
	}
	fmt.Fprintln(b)
	if failed != nil {
		fmt.Fprintf(b, "Failed: %s\n\n", strings.ReplaceAll(failed.Error(), "\n", "; "))
		return
	}
	b.WriteString(c.summary)
	if why := growthNotes[c.name]; why != "" {
		fmt.Fprintf(b, "%s\n\n", why)
	}
	for _, p := range c.pictures() {
		fmt.Fprintf(b, "![%s](%s/%s)\n\n", p.lines.Title, chartsDir, p.file)
	}
}

// extra is NaN where it was not measured.
func (p curvePoint) extra(name string) float64 {
	if v, known := p.extras[name]; known {
		return v
	}
	return math.NaN()
}

// curvePicture is one picture of a series.
type curvePicture struct {
	file  string
	lines chart.Lines
}

// pictures are those of the rates, of the latencies, and one for each extra.
func (c *curves) pictures() []curvePicture {
	axis := strings.ToLower(c.title)
	rates := chart.Lines{Title: c.title + ": operations per second", XLabel: axis, YLabel: "per second", LogX: true, XTicks: c.ticks()}
	latency := chart.Lines{Title: c.title + ": latency", XLabel: axis, YLabel: "ms", LogX: true, LogY: true, XTicks: c.ticks()}
	for _, name := range c.loads {
		rates.Series = append(rates.Series, c.line(name, func(p curvePoint) float64 { return p.sampleOr(name).perSecond }))
		latency.Series = append(latency.Series,
			c.line(name+", p50", func(p curvePoint) float64 { return p.sampleOr(name).p50Millis }),
			c.line(name+", p99", func(p curvePoint) float64 { return p.sampleOr(name).p99Millis }))
	}
	all := []curvePicture{{"scale-" + c.name + "-rate.svg", rates}, {"scale-" + c.name + "-latency.svg", latency}}
	for i, e := range c.extras {
		lines := chart.Lines{Title: c.title + ": " + e.name, XLabel: axis, YLabel: e.unit, LogX: true, XTicks: c.ticks(),
			Series: []chart.Series{c.line(e.name, func(p curvePoint) float64 { return p.extra(e.name) })}}
		all = append(all, curvePicture{fmt.Sprintf("scale-%s-%d.svg", c.name, i+1), lines})
	}
	return all
}

// sampleOr gives NaN for what was not measured, which is not drawn.
func (p curvePoint) sampleOr(name string) sample {
	if s, known := p.samples[name]; known {
		return s
	}
	return sample{perSecond: math.NaN(), p50Millis: math.NaN(), p99Millis: math.NaN()}
}

// line draws none at 0 of x, which a logarithmic axis cannot show, half way to 1.
func (c *curves) line(name string, value func(curvePoint) float64) chart.Series {
	s := chart.Series{Name: name}
	for _, p := range c.points {
		s.X, s.Y = append(s.X, place(p.x)), append(s.Y, value(p))
	}
	return s
}

func (c *curves) ticks() (ticks []chart.Tick) {
	for _, p := range c.points {
		ticks = append(ticks, chart.Tick{At: place(p.x), Text: p.label})
	}
	return ticks
}

// place is where a number stands on an axis that has no 0: none stands at 1.
func place(x float64) float64 { return max(x, 1) }

func (c *curves) writeCharts(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	var errs []error
	for _, p := range c.pictures() {
		errs = append(errs, os.WriteFile(filepath.Join(dir, p.file), p.lines.SVG(), 0o644))
	}
	return errors.Join(errs...)
}
