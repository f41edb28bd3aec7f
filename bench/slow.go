package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"time"

	"coordd/bench/internal/delay"
	"coordd/bench/internal/rounds"
)

// The slow profile runs coordd and etcd with the sync and network times of a typical
// deployment. This process applies the delays, so the load comes from another one
// (bench/etcd), where it cannot hold them up.

// slowConfig is the slow profile's part of the command line.
type slowConfig struct {
	on         bool
	fsync, rtt time.Duration
	clients    []int // of each closed loop
	rate       int   // of the open loop, per second; 0: none
	etcd       bool
}

const (
	coorddBefore = "coordd, before"

	openLoopClients = 200
	probeCalls      = 50 // syncs or round trips of one measurement on the idle machine
	probeEvery      = 200 * time.Millisecond
	probeBurst      = 3 // syncs and round trips of one measurement under load
)

// slowLoad is a closed loop, or an open one if it has a rate.
type slowLoad struct{ clients, rate int }

func (l slowLoad) String() string {
	if l.rate > 0 {
		return fmt.Sprintf("%d SET/s, open loop", l.rate)
	}
	return count(l.clients, "client")
}

func (l slowLoad) cell(system string) cell { return cell{l.String(), 1, system} }

func (c slowConfig) loads() (all []slowLoad) {
	for _, n := range c.clients {
		all = append(all, slowLoad{clients: n})
	}
	if c.rate > 0 {
		all = append(all, slowLoad{openLoopClients, c.rate})
	}
	return all
}

// slowRun is one run of the slow profile. The results' syncs and trips are of the idle machine.
type slowRun struct {
	report
	dir     string
	disk    *delay.Disk
	link    delay.Link
	systems []*system
	during  map[cell]*observed
}

// observed is what the delays were during all turns of one load on one system.
type observed struct {
	syncs, trips []time.Duration
}

// slow measures the slow profile.
func slow(ctx context.Context, cfg config, root, dir, binary string) error {
	if _, err := exec.LookPath("etcd"); err != nil && cfg.slow.etcd {
		return errors.New("etcd is not installed: run make etcd, or pass -etcd=false")
	}
	generator := filepath.Join(dir, "load")
	if err := build(ctx, filepath.Join(root, "bench", "etcd"), ".", generator); err != nil {
		return err
	}
	// Each delayed sync blocks a thread. Spare Ps keep the proxies running meanwhile.
	runtime.GOMAXPROCS(runtime.NumCPU() + 16)
	r := &slowRun{dir: dir, during: map[cell]*observed{},
		report: report{date: time.Now(), config: cfg, machine: readMachine(ctx, root, dir), results: newResults(cfg.rounds)}}
	if err := r.calibrate(); err != nil {
		return err
	}
	defer func() { stopAll(r.systems) }()
	if err := r.start(ctx, binary, generator); err != nil {
		return err
	}
	for round := range cfg.rounds {
		if err := r.measureRound(ctx, round); err != nil {
			return err
		}
		fmt.Fprintf(os.Stderr, "round %d of %d\n", round+1, cfg.rounds)
	}
	return errors.Join(write(cfg.out, r.render()), r.results.failed())
}

func (r *slowRun) calibrate() (err error) {
	if r.disk, err = delay.NewDisk(); err != nil {
		return err
	}
	return errors.Join(
		r.disk.Calibrate(r.config.slow.fsync, func() ([]time.Duration, error) { return r.timeSyncs(probeCalls) }),
		r.link.Calibrate(r.config.slow.rtt, func() ([]time.Duration, error) { return measureRoundTrip(probeCalls, &r.link) }))
}

func (r *slowRun) timeSyncs(n int) (times []time.Duration, err error) {
	err = r.disk.Run(func() (err error) {
		times, err = measureDisk(r.dir, n)
		return err
	})
	return times, err
}

// probe times n syncs and n round trips under the delays.
func (r *slowRun) probe(n int, syncs, trips *[]time.Duration) error {
	newSyncs, diskErr := r.timeSyncs(n)
	newTrips, linkErr := measureRoundTrip(n, &r.link)
	*syncs, *trips = append(*syncs, newSyncs...), append(*trips, newTrips...)
	return errors.Join(diskErr, linkErr)
}

func (r *slowRun) start(ctx context.Context, binary, generator string) error {
	boots := []func(sys *system, dir string) error{
		func(sys *system, dir string) error { return startCoordd(sys, dir, coorddThree, binary, 3) },
	}
	if before := r.config.before; before != "" {
		boots = append(boots, func(sys *system, dir string) error { return startCoordd(sys, dir, coorddBefore, before, 3) })
	}
	if r.config.slow.etcd {
		boots = append(boots, func(sys *system, dir string) error { return startEtcd(sys, dir, generator, 3) })
	}
	for i, boot := range boots {
		sys := &system{load: generator, link: &r.link}
		r.systems = append(r.systems, sys)
		if err := r.disk.Run(func() error { return boot(sys, filepath.Join(r.dir, strconv.Itoa(i))) }); err != nil {
			return err
		}
	}
	for _, sys := range r.systems {
		if err := sys.await(ctx); err != nil {
			return fmt.Errorf("%s: %w", sys.name, err)
		}
	}
	return nil
}

func (r *slowRun) measureRound(ctx context.Context, round int) error {
	if err := r.probe(probeCalls, &r.results.syncs, &r.results.trips); err != nil {
		return err
	}
	for _, l := range r.config.slow.loads() {
		for _, i := range rounds.Order(round, len(r.systems)) {
			sys := r.systems[i]
			bounded, cancel := context.WithTimeout(ctx, r.config.timeout)
			s, err := r.measureTurn(bounded, l, sys)
			cancel()
			if err != nil {
				r.results.fail(l.cell(sys.name), round, err)
			} else {
				r.results.add(l.cell(sys.name), round, s)
			}
			if err := cmp.Or(ctx.Err(), sys.await(ctx)); err != nil {
				return fmt.Errorf("%s, after %s: %w", sys.name, l, err)
			}
		}
	}
	r.results.done++
	return nil
}

// measureTurn runs one load on one system, and samples the delays meanwhile.
func (r *slowRun) measureTurn(ctx context.Context, l slowLoad, sys *system) (sample, error) {
	endpoints := sys.etcdEndpoints()
	if sys.kind == coorddKind {
		leader, err := sys.leader(ctx)
		if err != nil {
			return sample{}, err
		}
		endpoints = "redis://" + sys.nodes[leader].addr
	}
	id := l.cell(sys.name)
	if r.during[id] == nil {
		r.during[id] = &observed{}
	}
	seen, over, probed := r.during[id], make(chan struct{}), make(chan error)
	go func() { // ends when over is closed
		var err error
		for err == nil {
			select {
			case <-over:
				probed <- nil
				return
			case <-time.After(probeEvery):
				err = r.probe(probeBurst, &seen.syncs, &seen.trips)
			}
		}
		probed <- err
	}()
	s, err := sys.runLoad(ctx, "-job", "timed-set", "-endpoints", endpoints, "-clients", strconv.Itoa(l.clients),
		"-rate", strconv.Itoa(l.rate), "-duration", r.config.turn.String())
	close(over)
	return s, errors.Join(err, <-probed)
}
