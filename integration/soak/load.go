package main

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"coordd/internal/testrig/cluster"
	"coordd/resp"
)

const (
	workersPerNode = 16
	redialAfter    = 100 * time.Millisecond
	mostTold       = 20          // errors that are told in words
	makeUpFor      = time.Second // a worker that is later than this lets turns fall out
)

// A load is all clients of a run. Its counters may be read at any time.
type load struct {
	t         cluster.T
	addrs     []string
	seed      uint64
	interval  atomic.Int64 // ns between two turns of one worker; 0: no pause
	turns     atomic.Int64
	commands  atomic.Int64
	errors    atomic.Int64
	taken     []atomic.Int64 // turns by their place in mix
	visited   []atomic.Int64 // visits by their place in visits
	messages  atomic.Int64   // that subscribers got
	popped    atomic.Int64   // items that waiting clients got
	timedOut  atomic.Int64   // waits that ended without one
	latencies latencies
	pulse     pulse

	stop    chan struct{}
	clients sync.WaitGroup
	end     func() // ends the clients and waits for them; any number of times
}

// startLoad puts clients on all nodes, which work as fast as they can until they are
// paced, and end with end.
func startLoad(t cluster.T, seed uint64, addrs []string) *load {
	l := &load{
		t: t, addrs: addrs, seed: seed, stop: make(chan struct{}),
		taken: make([]atomic.Int64, len(mix)), visited: make([]atomic.Int64, len(visits)),
	}
	l.end = sync.OnceFunc(func() { close(l.stop); l.clients.Wait() })
	t.Cleanup(l.end)
	l.clients.Go(func() { l.pulse.beat(l.stop) })
	for n, addr := range addrs {
		for i := range workersPerNode {
			w := l.newWorker(addr, fmt.Sprintf("worker-%d-%d", n, i))
			l.clients.Go(w.work)
		}
		for i := range waitersPerNode {
			w := l.newWorker(addr, fmt.Sprintf("waiter-%d-%d", n, i))
			l.clients.Go(w.waitForItems)
		}
		for i := range visitorsPerNode {
			w := l.newWorker(addr, fmt.Sprintf("visitor-%d-%d", n, i))
			l.clients.Go(w.visit)
		}
		w := l.newWorker(addr, fmt.Sprintf("listener-%d", n))
		l.clients.Go(w.listen)
	}
	return l
}

// pace lets all workers together take so many turns a second.
func (l *load) pace(perSecond float64) {
	workers := float64(len(l.addrs) * workersPerNode)
	l.interval.Store(int64(workers / perSecond * float64(time.Second)))
}

// wait tells whether the load still runs after d.
func (l *load) wait(d time.Duration) bool {
	if d <= 0 {
		return !l.over()
	}
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-l.stop:
		return false
	case <-t.C:
		return true
	}
}

func (l *load) over() bool {
	select {
	case <-l.stop:
		return true
	default:
		return false
	}
}

// failed counts something that no client should have seen.
func (l *load) failed(who, what string, err any) {
	if n := l.errors.Add(1); n <= mostTold {
		l.t.Logf("%s: %s: %v", who, what, err)
	}
}

// A worker is one client. It belongs to its own goroutine.
type worker struct {
	*load
	addr, name string
	rand       *rand.Rand
	conn       *cluster.Client // nil until it is needed, and after it broke
}

func (l *load) newWorker(addr, name string) *worker {
	var stream uint64
	for _, b := range []byte(name) {
		stream = stream*31 + uint64(b)
	}
	return &worker{load: l, addr: addr, name: name, rand: rand.New(rand.NewPCG(l.seed, stream))}
}

// work takes turns until the load is over.
func (w *worker) work() {
	defer w.leave()
	var due time.Time // of the next turn, once there is a pace
	for !w.over() {
		if every := time.Duration(w.interval.Load()); every > 0 {
			now := time.Now()
			if due = due.Add(every); now.Sub(due) > makeUpFor {
				due = now.Add(time.Duration(w.rand.Int64N(int64(every)))) // not all at once
			}
			if !w.wait(due.Sub(now)) {
				return
			}
		}
		i := w.draw()
		if mix[i].take(w); w.conn == nil {
			w.wait(redialAfter)
			continue
		}
		w.taken[i].Add(1)
		w.turns.Add(1)
	}
}

// do sends a command and gives its reply, Null where there is none. Whatever is
// wrong is counted.
func (w *worker) do(args ...string) resp.Reply {
	began := time.Now()
	reply := w.ask(args...)
	w.latencies.add(time.Since(began))
	return reply
}

// ask is do for a command that may wait, and says nothing of how fast the server is.
func (w *worker) ask(args ...string) resp.Reply {
	if w.conn == nil {
		conn, err := cluster.Dial(w.addr)
		if err != nil {
			w.failed(w.name, "connect", err)
			return resp.Null
		}
		w.conn = conn
	}
	reply, err := w.conn.Do(args...)
	w.commands.Add(1)
	switch {
	case err != nil:
		w.failed(w.name, args[0], err)
		w.leave()
		return resp.Null
	case reply.IsError():
		w.failed(w.name, args[0], reply.Str)
	}
	return reply
}

// leave closes the connection, if there is one.
func (w *worker) leave() {
	if w.conn != nil {
		w.conn.Close()
		w.conn = nil
	}
}
