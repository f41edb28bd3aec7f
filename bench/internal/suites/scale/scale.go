// Package scale measures how cost grows. In each series everything stays the same but for one number.
package scale

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"coordd/bench/internal/chart"
	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/bench/internal/system"
)

var allSeries = []struct {
	name, title, text string
	measure           func(*series)
}{
	{"clients", "Clients", "SET and GET at the leader of three nodes, without pipelining.", (*series).clients},
	{"values", "Size of values", "SET and GET of 100 keys at the leader of three nodes, 50 clients.", (*series).values},
	{"keys", "Keys", "SET by 50 clients at the leader of three nodes, by number of keys (16-byte keys and values), without and\n" +
		"with snapshots. Memory is the leader's growth.", (*series).keys},
	{"groups", "Groups", "SET and GET at one of three nodes by number of groups, with leaders spread evenly, 50 clients. The clusters take\n" +
		"short turns under redis-benchmark and are suspended in between; figures are medians over the rounds.", (*series).groups},
	{"nodes", "Nodes", "SET and GET at the leader, 50 clients.", (*series).nodes},
	{"blocked", "Blocked clients", "Clients block in BLPOP on separate lists at the leader of three nodes, while 50 others send SET. Wake latency\n" +
		"runs from an LPUSH until the blocked client has the element.", (*series).blocked},
}

// Suite returns the benchmark.
func Suite() runner.Suite {
	return runner.Suite{Name: "scale", About: "cost by clients, size of values, keys, groups, nodes and blocked clients",
		Page: runner.ScalingPage, Sections: true, Turn: 2 * time.Second, Run: run}
}

func run(b *runner.B) {
	for _, each := range allSeries {
		b.Run(each.name, func(b *runner.B) {
			s := &series{B: b}
			each.measure(s)
			b.Section(each.title)
			b.Text("%s", each.text)
			s.printTable()
			if s.summary != nil {
				s.summary()
			}
			b.Text("%s", notes[each.name])
			s.drawCharts(each.name, each.title)
		})
	}
}

// series is what has been measured so far.
type series struct {
	*runner.B
	points  []*point
	loads   []string // names of what was measured at the points, in order
	extras  []extra
	summary func() // prints what follows the table; may be nil
}

// extra is a further column, with a chart of its own.
type extra struct{ name, unit, format string }

// point is one line of the table.
type point struct {
	x       float64
	label   string
	samples []load.Sample // by series.loads
	extras  []float64     // by series.extras; NaN: not measured
}

// add begins the next point. 0 is drawn at 1, since the axis is logarithmic.
func (s *series) add(x int, label string) *point {
	p := &point{x: float64(max(x, 1)), label: label, extras: slices.Repeat([]float64{math.NaN()}, len(s.extras))}
	s.points = append(s.points, p)
	return p
}

// keep adds a sample to the last point. All points have the same loads.
func (s *series) keep(name string, sample load.Sample) load.Sample {
	if len(s.points) == 1 {
		s.loads = append(s.loads, name)
	}
	p := s.points[len(s.points)-1]
	p.samples = append(p.samples, sample)
	return sample
}

// turn runs work at the leader.
func (s *series) turn(sys *system.System, clients int, work load.Work) load.Sample {
	return work.Run(s.B, sys.Leader().Addrs(), clients, load.For(s.Turn))
}

func (s *series) printTable() {
	columns := ""
	for _, name := range s.loads {
		columns += fmt.Sprintf(" | %s per second | p50, ms | p99, ms | p99.9, ms", name)
	}
	for _, e := range s.extras {
		columns += fmt.Sprintf(" | %s, %s", e.name, e.unit)
	}
	s.Table(0, columns[1:])
	for _, p := range s.points {
		cells := p.label
		for _, sample := range p.samples {
			cells += fmt.Sprintf(" | %.0f | %.2f | %.2f | %.2f", sample.PerSecond, sample.P50, sample.P99, sample.Latencies.Percentile(99.9))
		}
		for i, e := range s.extras {
			cells += fmt.Sprintf(" | "+e.format, p.extras[i])
		}
		s.Row("%s", cells)
	}
}

// drawCharts draws the rates, the latencies, and each extra.
func (s *series) drawCharts(name, title string) {
	line := func(name string, value func(*point) float64) chart.Series {
		l := chart.Series{Name: name}
		for _, p := range s.points {
			l.X, l.Y = append(l.X, p.x), append(l.Y, value(p))
		}
		return l
	}
	draw := func(file, what, unit string, logY bool, lines ...chart.Series) {
		c := chart.Lines{Title: title + ": " + what, XLabel: strings.ToLower(title), YLabel: unit, LogX: true, LogY: logY, Series: lines}
		for _, p := range s.points {
			c.XTicks = append(c.XTicks, chart.Tick{At: p.x, Text: p.label})
		}
		s.Chart(fmt.Sprintf("scale-%s-%s.svg", name, file), c.Title, c.SVG())
	}
	var rates, latencies []chart.Series
	for i, name := range s.loads {
		rates = append(rates, line(name, func(p *point) float64 { return p.samples[i].PerSecond }))
		latencies = append(latencies,
			line(name+", p50", func(p *point) float64 { return p.samples[i].P50 }),
			line(name+", p99", func(p *point) float64 { return p.samples[i].P99 }))
	}
	draw("rate", "operations per second", "per second", false, rates...)
	draw("latency", "latency", "ms", true, latencies...)
	for i, e := range s.extras {
		draw(fmt.Sprint(i+1), e.name, e.unit, false, line(e.name, func(p *point) float64 { return p.extras[i] }))
	}
}
