package listappend

import (
	"fmt"
	"math/bits"
	"strings"
	"time"
)

// levels are the dependencies that a cycle is looked for in, the gravest
// anomaly first. What needs no real time comes before all that does.
var levels = []dependency{ww, ww | wr, ww | wr | rw, ww | rt, ww | wr | rt, ww | wr | rw | rt}

// searchSteps bounds a search for a short cycle in one component. Beyond it
// the shortest so far is taken.
const searchSteps = 20_000_000

// A link is an edge of a cycle with the transaction it leaves.
type link struct {
	from int
	edge
}

// cycles reports of each component of the graph its gravest anomaly.
func (c *checker) cycles() {
	g := c.graph()
	all := make([]int, len(g))
	for t := range all {
		all[t] = t
	}
	for _, component := range g.components(all, levels[len(levels)-1]) {
		cycle := g.gravest(component)
		if name := nameOf(cycle); c.counts[name] < perName {
			c.reportCycle(name, cycle)
		}
	}
}

// gravest finds a cycle in a component, of the first level that has one, and
// so short that none of its transactions can be left out.
func (g graph) gravest(component []int) []link {
	for _, level := range levels {
		inner := g.components(component, level)
		if len(inner) == 0 {
			continue
		}
		cycle := g.shortest(inner[0], level)
		for {
			var among []int
			for _, l := range cycle {
				among = append(among, l.from)
			}
			shorter := g.shortest(among, level)
			if len(shorter) >= len(cycle) {
				return cycle
			}
			cycle = shorter
		}
	}
	panic("listappend: a component without a cycle")
}

// shortest finds a short cycle among some transactions, with a single rw if
// that can be.
func (g graph) shortest(among []int, along dependency) []link {
	s := &search{g: g, inside: make(map[int]bool, len(among)), left: searchSteps}
	for _, t := range among {
		s.inside[t] = true
	}
	if along&rw != 0 {
		for _, t := range among {
			for _, e := range g[t] {
				if e.why == rw && s.inside[e.to] {
					s.try(link{t, e}, along&^rw)
				}
			}
		}
	}
	if s.best != nil {
		return s.best
	}
	s.left = searchSteps
	for _, t := range among {
		for _, e := range g[t] {
			if e.why&along != 0 && s.inside[e.to] {
				s.try(link{t, e}, along)
			}
		}
	}
	return s.best
}

// A search looks for ways back from the end of an edge to its beginning.
type search struct {
	g      graph
	inside map[int]bool
	best   []link
	left   int // steps
}

// try looks for a cycle through an edge that is shorter than the best.
func (s *search) try(first link, along dependency) {
	if s.left <= 0 || len(s.best) == 2 {
		return
	}
	came := map[int]link{first.to: first}
	for level, depth := []int{first.to}, 1; len(level) > 0 && (s.best == nil || depth+1 < len(s.best)); depth++ {
		var next []int
		for _, t := range level {
			for _, e := range s.g[t] {
				s.left--
				if e.why&along == 0 || !s.inside[e.to] {
					continue
				}
				if e.to == first.from {
					s.best = way(came, first, link{t, e})
					return
				}
				if _, visited := came[e.to]; !visited {
					came[e.to] = link{t, e}
					next = append(next, e.to)
				}
			}
		}
		level = next
	}
}

// way goes back from the last link of a cycle to the first.
func way(came map[int]link, first, last link) []link {
	cycle := []link{last}
	for cycle[0].from != first.to {
		cycle = append([]link{came[cycle[0].from]}, cycle...)
	}
	return append([]link{first}, cycle...)
}

// nameOf names a cycle by what its edges are.
func nameOf(cycle []link) string {
	kinds, antis := dependency(0), 0
	for _, l := range cycle {
		kinds |= l.why
		antis += bits.OnesCount8(uint8(l.why & rw))
	}
	name := "G0"
	switch {
	case antis > 1:
		name = "G2"
	case antis == 1:
		name = "G-single"
	case kinds&wr != 0:
		name = "G1c"
	}
	if kinds&rt != 0 {
		name += "-realtime"
	}
	return name
}

// reportCycle tells a cycle: its transactions, and why each comes before the next.
func (c *checker) reportCycle(name string, cycle []link) {
	var txns []int
	var why strings.Builder
	for _, l := range cycle {
		txns = append(txns, l.from)
		fmt.Fprintf(&why, "\n  T%d before T%d: %s", l.from, l.to, c.explain(l))
	}
	c.report(name, txns, "%d transactions, each of which comes before the next, and the last before the first%s", len(cycle), why.String())
}

func (c *checker) explain(l link) string {
	value := fmt.Sprint(l.value)
	if l.value == 0 {
		value = "what is in no read of it"
	}
	switch l.why {
	case ww:
		return fmt.Sprintf("T%d appended %s to %s behind what T%d had appended (ww)", l.to, value, l.list.key, l.from)
	case wr:
		return fmt.Sprintf("T%d read %s with %s, which T%d had appended (wr)", l.to, l.list.key, value, l.from)
	case rw:
		return fmt.Sprintf("T%d read %s without %s, which T%d appended (rw)", l.from, l.list.key, value, l.to)
	}
	idle := time.Duration(c.history[l.to].Call - c.history[l.from].Return)
	return fmt.Sprintf("T%d began %v after T%d had ended (rt)", l.to, idle, l.from)
}
