package listappend

import (
	"cmp"
	"slices"
	"sort"
)

// A dependency is why one transaction comes before another.
type dependency uint8

const (
	ww dependency = 1 << iota
	wr
	rw
	rt
)

// An edge leads to a transaction that comes later.
type edge struct {
	to    int
	why   dependency
	list  *list // nil when why is rt
	value int   // the append that the edge is about: for wr that of the earlier, else of the later; 0 when its place is not known
}

// A graph is the edges from each transaction.
type graph [][]edge

func (g graph) add(from int, e edge) {
	if from != none && e.to != none && from != e.to {
		g[from] = append(g[from], e)
	}
}

// graph draws all dependencies, those of time last.
func (c *checker) graph() graph {
	g := make(graph, len(c.history))
	for _, l := range c.lists {
		c.drawAppends(g, l)
		c.drawReads(g, l)
	}
	c.drawTime(g)
	return g
}

// drawAppends draws the ww of a key.
func (c *checker) drawAppends(g graph, l *list) {
	before, lastSeen := none, none
	for i, value := range l.order {
		t := c.owner(l, i)
		if t == none {
			continue
		}
		g.add(before, edge{to: t, why: ww, list: l, value: value})
		if before = t; i < l.seen {
			lastSeen = t
		}
	}
	for _, t := range l.unplaced {
		g.add(lastSeen, edge{to: t, why: ww, list: l})
	}
}

// drawReads draws the wr and rw of a key.
func (c *checker) drawReads(g graph, l *list) {
	known := make([]int, 0, len(l.order)) // places whose transaction is known
	for i := range l.order {
		if c.owner(l, i) != none {
			known = append(known, i)
		}
	}
	for _, r := range l.reads {
		if r.bad {
			continue
		}
		next := sort.SearchInts(known, r.base)
		if next > 0 {
			i := known[next-1]
			g.add(c.owner(l, i), edge{to: r.txn, why: wr, list: l, value: l.order[i]})
		}
		if next < len(known) {
			i := known[next]
			g.add(r.txn, edge{to: c.owner(l, i), why: rw, list: l, value: l.order[i]})
		}
		if next == len(known) || known[next] >= l.seen {
			for _, t := range l.unplaced {
				g.add(r.txn, edge{to: t, why: rw, list: l})
			}
		}
	}
}

// drawTime draws rt, without the edges that follow from others: when a
// transaction begins, those that ended before are the latest only, of which
// none began after another had ended. There are never more than clients.
func (c *checker) drawTime(g graph) {
	var calls, returns []int
	for t, txn := range c.history {
		if c.committed(t) && txn.Outcome != Failed {
			calls = append(calls, t)
		}
		if txn.Outcome == OK {
			returns = append(returns, t)
		}
	}
	slices.SortFunc(calls, func(a, b int) int { return cmp.Compare(c.history[a].Call, c.history[b].Call) })
	slices.SortFunc(returns, func(a, b int) int { return cmp.Compare(c.history[a].Return, c.history[b].Return) })
	var latest []int
	for _, t := range calls {
		for ; len(returns) > 0 && c.history[returns[0]].Return < c.history[t].Call; returns = returns[1:] {
			ended := returns[0]
			latest = slices.DeleteFunc(latest, func(o int) bool { return c.history[o].Return < c.history[ended].Call })
			latest = append(latest, ended)
		}
		for _, o := range latest {
			g.add(o, edge{to: t, why: rt})
		}
	}
}
