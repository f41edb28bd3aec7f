package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"syscall"
	"time"
)

// driver is a load of the main benchmark.
type driver struct {
	first  int  // operations of the first warm-up run, which takes a small part of a second
	noCost bool // the servers also do work that is not counted, so CPU time would mislead

	// open prepares the data and returns the function that runs one turn. Whatever it starts ends with ctx.
	open func(ctx context.Context, to target, have programs) (turnFunc, error)
}

// turnFunc runs a load either for a number of operations or for a time, whichever it supports.
type turnFunc func(ctx context.Context, to target, operations int, length time.Duration) (sample, error)

func withoutCost(d driver) driver {
	d.noCost = true
	return d
}

// shortestTurn is the least duration that counts, for turns that aim at length. The margin lets
// most turns count although the rate varies.
func shortestTurn(length time.Duration) time.Duration { return length * 5 / 6 }

// pacer sizes each turn by the rate of the one before.
type pacer struct {
	perSecond float64 // 0: not known yet
}

// atLeast repeats a run until it has lasted long enough, and returns that one.
func (p *pacer) atLeast(length time.Duration, first int, run func(operations int) (sample, error)) (sample, error) {
	for {
		s, err := run(max(first, int(p.perSecond*length.Seconds())))
		if err != nil {
			return s, err
		}
		if s.perSecond <= 0 || math.IsInf(s.perSecond, 0) {
			return s, fmt.Errorf("the rate is %v", s.perSecond)
		}
		p.perSecond = s.perSecond
		if float64(s.operations)/s.perSecond >= shortestTurn(length).Seconds() {
			return s, nil
		}
	}
}

// runner is a contender whose processes are running.
type runner struct {
	contender
	sys     *system
	timeout time.Duration // of a turn
	run     turnFunc
	pacer   pacer
}

// start leaves the system filled and warm. The caller stops it, also after an error.
func (r *runner) start(ctx context.Context, dir string, have programs, length time.Duration) error {
	if err := r.startProcesses(ctx, dir, have); err != nil {
		return err
	}
	if err := r.sys.await(ctx); err != nil {
		return err
	}
	to, err := r.findTarget(ctx)
	if err != nil {
		return err
	}
	if r.run, err = r.driver.open(ctx, to, have); err != nil {
		return fmt.Errorf("preparing: %w", err)
	}
	if _, err := r.turn(ctx, length/2); err != nil {
		return fmt.Errorf("warming up: %w", err)
	}
	return nil
}

func (r *runner) startProcesses(ctx context.Context, dir string, have programs) error {
	switch r.kind {
	case etcdKind:
		return startEtcd(r.sys, dir, have.etcdLoad, r.nodes)
	case uhahaKind:
		return startUhaha(ctx, r.sys, dir, have.kvdb, r.nodes)
	case redisKind:
		binary := "redis-server"
		if r.other {
			binary = have.redis8
		}
		return startRedis(r.sys, dir, r.name, binary, r.nodes-1)
	}
	binary, settings := have.coordd, r.settings
	if r.other {
		binary = have.before
	}
	if r.sys.groups = r.groups; r.groups > 0 {
		settings = slices.Concat(settings, []string{"--groups", strconv.Itoa(r.groups)})
	}
	return startCoordd(r.sys, dir, r.name, binary, r.nodes, settings...)
}

// findTarget looks the leader up for every turn, because leadership may move.
func (r *runner) findTarget(ctx context.Context) (target, error) {
	if r.kind != coorddKind {
		return target{r.sys.nodes[0].addr, r.sys}, nil
	}
	if r.groups > 0 {
		ctx, cancel := context.WithTimeout(ctx, startWait)
		defer cancel()
		return r.sys.awaitCalm(ctx)
	}
	i, err := r.sys.leader(ctx)
	if r.follower {
		i = (i + 1) % r.nodes
	}
	return target{r.sys.nodes[i].addr, r.sys}, err
}

// turn takes one measurement, and leaves the system idle. A cluster of many groups is suspended
// between its turns, because its heartbeats would slow the others.
func (r *runner) turn(ctx context.Context, length time.Duration) (sample, error) {
	ctx, cancel := context.WithTimeout(ctx, r.timeout)
	defer cancel()
	if r.groups > 0 {
		r.sys.signal(syscall.SIGCONT)
		defer r.sys.signal(syscall.SIGSTOP)
	}
	to, err := r.findTarget(ctx)
	if err != nil {
		return sample{}, err
	}
	s, err := r.pacer.atLeast(length, r.driver.first, func(operations int) (sample, error) {
		return measureCost(ctx, to, func() (sample, error) { return r.run(ctx, to, operations, length) })
	})
	if r.driver.noCost {
		s.cost = unknownCost()
	}
	if err != nil {
		for _, node := range r.sys.nodes {
			err = errors.Join(err, node.Ended())
		}
	}
	return s, err
}
