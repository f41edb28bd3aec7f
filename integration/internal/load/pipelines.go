package load

import (
	"fmt"
	"slices"
	"sync"

	"coordd/internal/testing/testrig/cluster"
	"coordd/resp"
)

const (
	pipelineCounters = 12
	pipelinesPerRow  = 40
)

// pipelines checks the order of a connection. Writers increment a row of counters from first to last, and
// readers get them from last to first, so no value may be lower than the one before it.
type pipelines struct {
	w *Workload
	// atBank admits one pipeline to the bank's busy key, for two scripts. Each may wait for a turn of
	// its own, which takes seconds under faults, and all replies are due within cluster.OpTimeout.
	atBank sync.Mutex

	mu   sync.Mutex // guards rows and their contents
	rows []*counterRow
}

// counterRow is judged at the end, unless a write to it has failed: the commands behind that may have run.
type counterRow struct {
	keys          []string
	writes, reads int
	failed        bool
	disorder      string
}

func (*pipelines) name() string { return "ordered pipeline" }
func (*pipelines) keepLast()    {}

func (p *pipelines) join(w *Workload) {
	p.w = w
	for i := range 2 * len(w.addrs) {
		c := w.recruit(i/2, 1<<52)
		c.contended = true
		w.wg.Go(func() { c.run(func() { p.operate(c) }) })
	}
}

func (p *pipelines) currentRow() *counterRow {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := len(p.rows); n == 0 || p.rows[n-1].failed || p.rows[n-1].writes >= pipelinesPerRow {
		p.rows = append(p.rows, &counterRow{keys: numbered(fmt.Sprint("pipeline:", n, ":"), pipelineCounters)})
	}
	return p.rows[len(p.rows)-1]
}

func (p *pipelines) operate(c *worker) {
	const script = "redis.call('EXISTS', unpack(KEYS)) return redis.call('INCR', KEYS[1])"
	row, form := p.currentRow(), c.rand.IntN(8)
	atBank := form == 3 && p.atBank.TryLock()
	if atBank {
		defer p.atBank.Unlock()
	}
	var request [][]string
	for i, key := range row.keys {
		switch {
		case atBank && i%(pipelineCounters/2) == 1:
			request = append(request, []string{"EVAL", script, "2", key, "bank:account:0"})
		case form == 0:
			request = append(request, []string{"INCR", key})
		case form == 1:
			request = append(request, transaction([]string{"INCR", key})...)
		case form <= 3:
			request = append(request, []string{"EVAL", script, "1", key})
		default:
			request = slices.Insert(request, 0, []string{"GET", key})
		}
	}
	replies, ok := c.pipeline(request...)
	p.mu.Lock()
	defer p.mu.Unlock()
	if request[0][0] != "GET" {
		row.writes, row.failed = row.writes+1, row.failed || !ok
	} else if values, _ := integers(resp.Array(replies...)); ok { // an absent counter is 0
		if row.reads++; !slices.IsSorted(values) {
			row.disorder = fmt.Sprintf("node %d read %v", c.node+1, values)
		}
	}
}

func (p *pipelines) finish() (judged int) {
	c := p.w.recruit(0, 1<<52)
	defer c.leave()
	for _, row := range p.rows {
		if row.failed || p.w.Failed() {
			continue
		}
		reply, _ := c.insist(cluster.OpTimeout, append([]string{"MGET"}, row.keys...))
		if values, _ := integers(reply); row.disorder != "" || !slices.Equal(values, slices.Repeat([]int{row.writes}, pipelineCounters)) {
			p.w.Fault("%s and its row are at %v after %d pipelines; out of order: %q", row.keys[0], values, row.writes, row.disorder)
		}
		judged += row.writes + row.reads
	}
	return judged
}
