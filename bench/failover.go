package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"time"
)

const (
	failoverTrials = 30
	failoverWarmUp = 10               // writes before each fault
	failoverLimit  = 60 * time.Second // of one trial
)

// failoverFault is what happens to the leader.
type failoverFault struct {
	name   string
	signal syscall.Signal
}

var failoverFaults = []failoverFault{{"kill -9", syscall.SIGKILL}, {"SIGSTOP", syscall.SIGSTOP}}

// failoverCluster is three nodes with default settings, of coordd or of etcd.
type failoverCluster struct {
	system
	binary string // of coordd; "": etcd
}

// failoverRow is the pauses of one system under one fault.
type failoverRow struct {
	system string
	fault  failoverFault
	pauses []time.Duration
}

// failover measures one system after the other, and writes the page.
func failover(ctx context.Context, cfg config, root, dir, binary string) (err error) {
	rep := report{date: time.Now(), config: cfg, machine: readMachine(ctx, root, dir), results: newResults(1)}
	if rep.results.syncs, err = measureDisk(dir, syncsPerProbe); err != nil {
		return err
	}
	cluster := func(name, binary string, groups int) failoverCluster {
		return failoverCluster{system{name: name, groups: groups}, binary}
	}
	clusters := []failoverCluster{cluster("coordd, 1 group", binary, 1), cluster("coordd, 16 groups", binary, 16), cluster(etcdThree, "", 1)}
	if cfg.before != "" {
		clusters = append(clusters, cluster(coorddBefore, cfg.before, 1))
	}
	trials := failoverTrials
	if cfg.quick {
		trials = 3
	}
	var rows []failoverRow
	for i := range clusters {
		c := &clusters[i]
		pauses, err := c.measure(ctx, filepath.Join(dir, strconv.Itoa(i)), trials)
		if err != nil {
			return fmt.Errorf("%s: %w", c.name, err)
		}
		for _, f := range failoverFaults {
			rows = append(rows, failoverRow{c.name, f, pauses[f]})
		}
		fmt.Fprintln(os.Stderr, "measured:", c.name)
	}
	return write(cfg.out, rep.renderFailover(rows))
}

func (c *failoverCluster) measure(ctx context.Context, dir string, trials int) (pauses map[failoverFault][]time.Duration, err error) {
	defer stopAll([]*system{&c.system})
	if c.binary == "" {
		err = startEtcd(&c.system, dir, "", 3)
	} else {
		err = startCoordd(&c.system, dir, c.name, c.binary, 3, "--groups", strconv.Itoa(c.groups))
	}
	pauses = map[failoverFault][]time.Duration{}
	for i := 0; i < trials*len(failoverFaults) && err == nil; i++ {
		var pause time.Duration
		f := failoverFaults[i%len(failoverFaults)]
		pause, err = c.trial(ctx, f, i/len(failoverFaults))
		pauses[f] = append(pauses[f], pause)
	}
	return pauses, err
}

// trial returns the time from a fault to the next acknowledged write. The node is then restarted.
func (c *failoverCluster) trial(ctx context.Context, f failoverFault, round int) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, failoverLimit)
	defer cancel()
	leader, err := c.awaitLeader(ctx)
	if err != nil {
		return 0, err
	}
	if f.signal == syscall.SIGSTOP { // or it would come at the same phase of the timers that the last trial restarted
		time.Sleep(rand.N(time.Second))
	}
	put, closeClient, err := c.client(ctx, c.nodes[(leader+1+round%2)%len(c.nodes)].addr)
	defer closeClient()
	for i := 0; i < failoverWarmUp && err == nil; i++ {
		err = put()
	}
	if err != nil {
		return 0, err
	}
	victim, began := c.nodes[leader], time.Now()
	if err := victim.Cmd.Process.Signal(f.signal); err != nil {
		return 0, err
	}
	if f.signal == syscall.SIGKILL {
		<-victim.Done()
	} else {
		time.Sleep(10 * time.Millisecond) // until the signal has stopped every thread
	}
	err = put()
	pause := time.Since(began)
	victim.Kill()
	if err != nil {
		return 0, errors.Join(ctx.Err(), err)
	}
	restarted, err := victim.again()
	if err == nil {
		c.nodes[leader] = restarted
	}
	return pause, err
}

// awaitLeader returns the index of the leader, or that of the first group, once all is quiet.
func (c *failoverCluster) awaitLeader(ctx context.Context) (int, error) {
	if err := c.await(ctx); err != nil {
		return 0, err
	}
	if c.kind == etcdKind {
		time.Sleep(groupCalm)
		return c.etcdLeader(ctx)
	}
	if _, err := c.awaitCalm(ctx); err != nil {
		return 0, err
	}
	return c.leader(ctx)
}

// client returns a function that writes to every group through one node.
func (c *failoverCluster) client(ctx context.Context, addr string) (put func() error, closeClient func(), err error) {
	if c.kind == etcdKind {
		return func() error { return etcdPut(ctx, addr) }, func() {}, nil
	}
	conns, closeAll, err := dialAll(ctx, addr, 1)
	keys := 1 + 16*(c.groups-1)
	return func() (err error) {
		for i := 0; i < keys && err == nil; i++ {
			err = conns[0].Send("SET", strconv.Itoa(i), "v")
		}
		for i := 0; i < keys && err == nil; i++ {
			_, err = receive(conns[0])
		}
		return err
	}, closeAll, err
}

func (r *report) renderFailover(rows []failoverRow) []byte {
	var b bytes.Buffer
	fmt.Fprintf(&b, "# Failover\n\nMeasured by `make bench-failover` on %s.\n\n"+
		"Three nodes with default settings share one machine. The leader gets a signal, and the time runs until a later write through\n"+
		"another node is acknowledged. The kernel closes a killed process's sockets. A stopped one stays silent, like a machine that\n"+
		"has lost power. With 16 groups the node leads a third of them, and the write is a pipeline of 241 keys. etcd's client repeats\n"+
		"its request every %v, because etcd drops those that it has forwarded to the old leader.\n\n",
		r.date.Format(time.DateOnly), etcdRetry)
	r.renderMachine(&b)
	fmt.Fprintf(&b, "| system | fault | trials | median, s | p95, s | longest, s |\n| --- | --- | ---: | ---: | ---: | ---: |\n")
	for _, row := range rows {
		seconds := func(p float64) float64 { return percentile(row.pauses, p).Seconds() }
		fmt.Fprintf(&b, "| %s | %s | %d | %.3f | %.3f | %.3f |\n",
			row.system, row.fault.name, len(row.pauses), seconds(0.5), seconds(0.95), seconds(1))
	}
	return b.Bytes()
}
