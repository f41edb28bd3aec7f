package scaleout

import (
	"fmt"
	"strings"

	"coordd/bench/internal/runner"
	"coordd/bench/internal/stats"
)

// maxLayouts is how many layouts the tables have columns for.
const maxLayouts = 3

const aboutRates = `The first table has commands per second. A multiple is taken within a round, against the faster way to use three nodes for that load:
Cluster or plain clients. The Go package is compared with itself.`

const aboutCosts = `The second has the CPU time of all servers for one command, and how much of their total quota they used. That share is low if
followers have little to do, but also if the machine cannot supply it, which lowers the multiple.`

// comparison is what was measured of a product.
type comparison struct {
	product
	rounds [][][]result // by layout, round and workload
}

// series returns a figure of one workload in each round.
func (c comparison) series(layout, workload int, figure func(result) float64) stats.Series {
	return stats.Of(c.rounds[layout], func(round []result) float64 { return figure(round[workload]) })
}

// fastest returns, for each round, the highest rate on three nodes among the ways to do the work of w.
func (c comparison) fastest(w workload) stats.Series {
	return stats.Of(c.rounds[0], func(round []result) (perSecond float64) {
		for i, other := range c.workloads {
			if other.isAlternativeTo(w) {
				perSecond = max(perSecond, round[i].perSecond)
			}
		}
		return perSecond
	})
}

// printRow fills the two columns of each layout that the product lacks with dashes.
func (c comparison) printRow(b *runner.B, w workload, figures []string) {
	missing := strings.Repeat(" | - | -", maxLayouts-len(c.layouts))
	b.Row("%s | %s | %s%s", c.name, w.cells(), strings.Join(figures, " | "), missing)
}

func printRates(b *runner.B, all []comparison) {
	b.Text(aboutRates)
	b.Table(4, "system | load | clients | work | 3 nodes | 9 nodes, 3 groups | multiple | 9 nodes, 9 groups | multiple")
	for _, c := range all {
		for i, w := range c.workloads {
			var figures []string
			for layout := range c.layouts {
				rates := c.series(layout, i, func(r result) float64 { return r.perSecond })
				figures = append(figures, rates.WithRange("%.0f"))
				if layout > 0 {
					figures = append(figures, rates.Ratios(c.fastest(w)).WithRange("%.2f"))
				}
			}
			c.printRow(b, w, figures)
		}
	}
}

func printCosts(b *runner.B, all []comparison) {
	b.Text(aboutCosts)
	b.Table(4, "system | load | clients | work | 3 nodes, us | quota used | 9 nodes, 3 groups, us | quota used | 9 nodes, 9 groups, us | quota used")
	for _, c := range all {
		for i, w := range c.workloads {
			var figures []string
			for layout := range c.layouts {
				cost := c.series(layout, i, func(r result) float64 { return r.cpuMicros })
				used := c.series(layout, i, func(r result) float64 { return r.quotaUsed })
				figures = append(figures, cost.WithRange("%.1f"), fmt.Sprintf("%.0f%%", used.Median()))
			}
			c.printRow(b, w, figures)
		}
	}
}
