package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"coordd/internal/testing/testrig/cluster"
)

const (
	warmUpShare = 4   // of the time in which capacity is looked for, one part in so many does not count
	atOnce      = 500 // commands in a pipeline that prepares

	// stillFor is the default election timeout. A longer host stall excuses elections and errors.
	stillFor = 500 * time.Millisecond
)

// A run is one soak. It belongs to the goroutine that called soak.
type run struct {
	cluster.T
	*cluster.Cluster
	config
	ctx    context.Context
	load   *clients
	report *report
	before before
}

// before is how far things were at the last reading.
type before struct {
	at                             time.Time
	turns, commands, errors, terms int64
	still                          bool
	worked                         []time.Duration // by node
}

// soak makes one run. What is wrong is told to t, and what was read to rep. It ends
// early when ctx does.
func soak(ctx context.Context, t cluster.T, c config, rep *report) {
	t.Helper()
	rep.begin(c)
	binary, err := cluster.Build(c.root, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	r := &run{T: t, config: c, ctx: ctx, report: rep}
	var args []string
	if c.groups > 1 {
		args = []string{"--groups", fmt.Sprint(c.groups)}
	}
	r.Cluster = cluster.Start(t, cluster.Options{Binary: binary, Args: args})
	r.prepare()
	var addrs []string
	for _, n := range r.Nodes {
		addrs = append(addrs, n.Addr)
	}
	r.load = newClients(t, c.seed, addrs...)
	r.load.start()
	r.findCapacity()
	r.soak()
	rep.count(r.load)
	r.load.workload.Halt()
	for g := 1; g <= c.groups; g++ {
		r.RequireEqual(t, g)
	}
	rep.conclude()
	if c.judged {
		for _, wrong := range rep.wrong() {
			t.Errorf("%s", wrong)
		}
		r.tellStacks()
	}
}

// tellStacks has nodes whose goroutines have grown say, at the end of their logs, what
// each of those does; it is the end of the nodes, too.
func (r *run) tellStacks() {
	r.Helper()
	for _, m := range r.report.Measures {
		if m.Measure != goroutines || m.Verdict != grows {
			continue
		}
		n := r.Nodes[m.Node-1]
		if err := n.Process().Signal(syscall.SIGQUIT); err != nil {
			r.Errorf("%s: %v", n.Name, err)
			continue
		}
		if _, err := n.Process().ExitCode(cluster.StopWithin); err != nil {
			r.Errorf("%s: %v", n.Name, err)
		}
	}
}

// prepare makes the keys that stay.
func (r *run) prepare() {
	r.Helper()
	conn := r.Nodes[0].Dial(r.T)
	defer conn.Close()
	for some := range slices.Chunk(prepare(), atOnce) {
		var pipeline []byte
		for _, args := range some {
			pipeline = cluster.AppendCommand(pipeline, args...)
		}
		if err := conn.Write(pipeline); err != nil {
			r.Fatal(err)
		}
		for _, args := range some {
			if reply, err := conn.Receive(); err != nil || reply.IsError() {
				r.Fatalf("%v: %q %v", args, reply.Str, err)
			}
		}
	}
}

// findCapacity lets the clients work as fast as they can for a while, and then at half
// of that.
func (r *run) findCapacity() {
	r.Helper()
	warmUp := r.capacity / warmUpShare
	r.sleep(warmUp)
	began, turns := time.Now(), r.load.turns.Load()
	r.sleep(r.capacity - warmUp)
	cluster.Poll(r, cluster.ReadyWithin, "a client to have a turn", func() error {
		if r.load.turns.Load() == turns {
			return errors.New("there was none")
		}
		return nil
	})
	perSecond := float64(r.load.turns.Load()-turns) / time.Since(began).Seconds()
	r.report.Capacity = perSecond
	r.Logf("%.0f turns a second are what %d clients get; half of that from here on", perSecond, workersPerNode*len(r.Nodes))
	r.load.pace(perSecond / 2)
}

// soak takes the readings.
func (r *run) soak() {
	r.Helper()
	r.read() // from here on counters count
	for n := range r.readings {
		r.sleep(r.limit / time.Duration(r.readings))
		reading := r.read()
		r.report.add(reading)
		if r.out != "" {
			if err := cluster.AppendLine(filepath.Join(cluster.Artifacts(r), "readings.json"), reading); err != nil {
				r.Fatal(err)
			}
		}
		r.Logf("%d of %d: %s", n+1, r.readings, reading)
	}
}

// sleep ends the run when it is interrupted.
func (r *run) sleep(d time.Duration) {
	r.Helper()
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-r.ctx.Done():
		r.Fatal("interrupted")
	}
}

// read takes one reading of all nodes.
func (r *run) read() reading {
	r.Helper()
	now, b := before{at: time.Now()}, r.before
	now.turns, now.commands, now.errors = r.load.turns.Load(), r.load.meter.Commands.Load(), r.load.meter.Errors.Load()
	still := r.load.workload.Board.Stalls.TakeLongest()
	now.still = still > stillFor
	reading := reading{
		Seconds: now.at.Sub(b.at).Seconds(), Turns: now.turns - b.turns, Commands: now.commands - b.commands,
		Errors: now.errors - b.errors, Still: still.Seconds(), Excused: now.still || b.still,
	}
	reading.P50, reading.P99 = r.load.meter.TakeLatencies()
	for i, n := range r.Nodes {
		if !n.Running() {
			r.Fatalf("%s has ended", n.Name)
		}
		l := &look{node: n, turns: reading.Turns}
		cluster.Poll(r, cluster.ReadyWithin, n.Name+" to tell how it is", func() (err error) {
			l.info, err = n.Info("default")
			return err
		})
		worked, err := cluster.CPUTime(n.PID())
		if err != nil {
			r.Fatal(err)
		}
		now.worked = append(now.worked, worked)
		if b.worked != nil {
			l.worked = worked - b.worked[i]
		}
		reading.Nodes = append(reading.Nodes, r.figures(l))
		terms, err := l.terms()
		if err != nil {
			r.Fatal(err)
		}
		now.terms = max(now.terms, terms)
	}
	reading.Elections = now.terms - b.terms
	r.before = now
	return reading
}

// figures reads all measures of one node.
func (r *run) figures(l *look) (figures []float64) {
	r.Helper()
	for _, m := range measures {
		figure, err := m.read(l)
		if err != nil {
			r.Fatalf("%s: %s: %v", l.node.Name, m.name, err)
		}
		figures = append(figures, figure)
	}
	return figures
}
