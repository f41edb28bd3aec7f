package main

import (
	"fmt"
	"sync/atomic"
	"time"

	"coordd/integration/internal/load"
	"coordd/internal/testing/testrig/cluster"
)

const workersPerNode = 16

// clients is the workload of a run. Its counters may be read at any time.
type clients struct {
	workload *load.Workload
	meter    load.Meter
	nodes    int
	interval atomic.Int64 // ns between two turns of one worker; 0: no pause

	turns    atomic.Int64
	taken    []atomic.Int64 // by index in mix
	visited  []atomic.Int64 // by index in visits
	messages atomic.Int64   // that subscribers got
	popped   atomic.Int64   // items that blocked clients got
	timedOut atomic.Int64   // waits that ended without one
}

func newClients(t cluster.T, seed uint64, addrs ...string) *clients {
	return &clients{
		workload: load.StartEmpty(t, seed, addrs...),
		meter:    load.Meter{Logf: t.Logf},
		nodes:    len(addrs),
		taken:    make([]atomic.Int64, len(mix)),
		visited:  make([]atomic.Int64, len(visits)),
	}
}

// start puts clients on all nodes. The workers run at full speed until pace is called.
func (c *clients) start() {
	for _, role := range []struct {
		name    string
		perNode int
		step    func(*worker)
	}{
		{"worker", workersPerNode, (*worker).takeTurn},
		{"waiter", waitersPerNode, (*worker).waitForItem},
		{"visitor", visitorsPerNode, (*worker).visit},
		{"listener", 1, (*worker).subscribe},
	} {
		for node := range c.nodes {
			for i := range role.perNode {
				w := c.newWorker(node, fmt.Sprintf("%s-%d-%d", role.name, node, i))
				w.Repeat(func() { role.step(w) })
			}
		}
	}
}

// pace sets the rate of turns of all workers together.
func (c *clients) pace(perSecond float64) {
	workers := float64(c.nodes * workersPerNode)
	c.interval.Store(int64(workers / perSecond * float64(time.Second)))
}

// A worker is one client, with the counters of all.
type worker struct {
	*load.Client
	*clients
}

func (c *clients) newWorker(node int, name string) *worker {
	return &worker{c.workload.NewClient(node, name, &c.meter), c}
}

func (w *worker) takeTurn() {
	i := w.draw()
	mix[i].take(w)
	if w.Connected() {
		w.taken[i].Add(1)
		w.turns.Add(1)
	}
	w.Pace(time.Duration(w.interval.Load()))
}
