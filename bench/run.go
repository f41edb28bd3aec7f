package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"
)

// How many appends the disk, and how many round trips the loopback is measured
// with before a round.
const (
	syncsPerRound = 300
	tripsPerRound = 1000
)

// run measures everything, round by round, until the rounds are done or their
// time is over. Measurements that fail are recorded and the run goes on; an error
// means that a round could not be set up.
func run(ctx context.Context, cfg config, dir string, systems []*system) (*results, error) {
	res := newResults(cfg.rounds)
	start, longest := time.Now(), time.Duration(0)
	for round := range cfg.rounds {
		if round > 0 && time.Since(start)+longest > cfg.budget {
			fmt.Fprintf(os.Stderr, "no time is left for more than %s\n", count(round, "round"))
			break
		}
		roundStart := time.Now()
		syncs, err := measureDisk(dir, syncsPerRound)
		if err != nil {
			return nil, fmt.Errorf("measuring the disk: %w", err)
		}
		res.syncs = append(res.syncs, syncs...)
		trips, err := measureRoundTrip(tripsPerRound, nil)
		if err != nil {
			return nil, fmt.Errorf("measuring the loopback: %w", err)
		}
		res.trips = append(res.trips, trips...)
		for _, depth := range depths {
			began := time.Now()
			if err := runDepth(ctx, cfg, res, round, depth, systems); err != nil {
				return nil, err
			}
			fmt.Fprintf(os.Stderr, "round %d of %d, -P %d: %s\n", round+1, cfg.rounds, depth, time.Since(began).Round(time.Second))
		}
		res.done = round + 1
		longest = max(longest, time.Since(roundStart))
	}
	return res, nil
}

// runDepth measures everything at one pipeline depth, system after system.
func runDepth(ctx context.Context, cfg config, res *results, round, depth int, systems []*system) error {
	order, err := targets(ctx, systems)
	if err != nil {
		return err
	}
	for _, sys := range systems {
		if err := prepare(ctx, sys, order); err != nil {
			return fmt.Errorf("%s: %w", sys.name, err)
		}
	}
	// The first place moves on from round to round.
	first := round % len(order)
	t := turn{cfg, res, round, depth, slices.Concat(order[first:], order[:first])}
	before, err := terms(ctx, systems)
	if err != nil {
		return err
	}
	began := time.Now()
	if err := t.runAll(ctx); err != nil {
		return err
	}
	res.loaded += time.Since(began)
	after, err := terms(ctx, systems)
	res.elections = append(res.elections, float64(after-before))
	return err
}

func (t turn) runAll(ctx context.Context) error {
	if err := t.runWorkloads(ctx); err != nil {
		return err
	}
	if err := t.runJobs(ctx); err != nil {
		return err
	}
	if err := t.runDurable(ctx); err != nil {
		return err
	}
	if t.depth > 1 {
		return nil
	}
	return t.runHandover(ctx)
}

// turn is what is measured in one round at one depth.
type turn struct {
	config config
	res    *results
	round  int
	depth  int
	order  []target
}

func (t turn) runWorkloads(ctx context.Context) error {
	requests := t.config.requests
	if t.depth > 1 {
		requests *= 10
	}
	for _, w := range workloads {
		for _, to := range t.order {
			if !w.measuredOn(to.sys) {
				continue
			}
			if err := t.attempt(ctx, cell{w.name, t.depth, to.name}, to.sys, func(ctx context.Context) (sample, error) {
				return t.measureCost(ctx, to, w, requests)
			}); err != nil {
				return err
			}
		}
	}
	return nil
}

func (t turn) runJobs(ctx context.Context) error {
	for _, j := range jobs {
		for _, to := range t.order {
			if !slices.Contains(j.depths, t.depth) || !j.measuredOn(to.sys, t.depth) {
				continue
			}
			if err := t.attempt(ctx, cell{j.name, t.depth, to.name}, to.sys, func(ctx context.Context) (sample, error) {
				return j.measure(ctx, to, t.depth, j.requests(t.config, t.depth))
			}); err != nil {
				return err
			}
		}
	}
	return nil
}

func (t turn) runHandover(ctx context.Context) error {
	requests := max(1, t.config.requests/handoverShare)
	for _, to := range t.order {
		for _, way := range lockWays {
			if way.system != to.name || to.sys.lease {
				continue
			}
			if err := t.attempt(ctx, cell{handover, t.depth, way.name}, to.sys, func(ctx context.Context) (sample, error) {
				return way.measure(ctx, to.addr, requests)
			}); err != nil {
				return err
			}
		}
		if to.sys.kind != etcdKind {
			continue
		}
		if err := t.attempt(ctx, cell{handover, t.depth, etcdHandover}, to.sys, func(ctx context.Context) (sample, error) {
			return to.sys.etcdJob(ctx, "handover", handoverWaiters, requests)
		}); err != nil {
			return err
		}
	}
	return nil
}

// attempt measures one figure and records it, or why it failed. Afterwards the
// system has nothing left to do; an error means that it does not come to rest.
func (t turn) attempt(ctx context.Context, id cell, sys *system, figure func(context.Context) (sample, error)) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	bounded, cancel := context.WithTimeout(ctx, t.config.timeout)
	s, err := figure(bounded)
	cancel()
	if err != nil {
		t.res.fail(id, t.round, err)
	} else {
		t.res.add(id, t.round, s)
	}
	if err := sys.await(ctx); err != nil {
		return fmt.Errorf("%s, after %s -P %d: %w", id.target, id.workload, id.depth, err)
	}
	return nil
}

// prepare gives every round the same start: the keys that are read, a pool, and
// the scripts of the recipes, and nothing else. etcd, whose jobs build on nothing,
// needs none of it, and kvdb knows keys alone.
func prepare(ctx context.Context, sys *system, order []target) error {
	switch sys.kind {
	case etcdKind:
		return nil
	case uhahaKind:
		return fill(ctx, sys.nodes[0].addr, keyspace, setKey)
	}
	for _, to := range order {
		if to.sys != sys {
			continue
		}
		db := redis.NewClient(&redis.Options{Addr: to.addr, ReadTimeout: startWait})
		defer db.Close()
		if err := db.FlushAll(ctx).Err(); err != nil {
			return err
		}
		if err := fill(ctx, to.addr, keyspace, setKey); err != nil {
			return err
		}
		for i := range poolSize {
			member := fmt.Sprintf("10.0.0.%d:80", i)
			if err := errors.Join(db.SAdd(ctx, poolKey, member).Err(), db.RPush(ctx, ringKey, member).Err()); err != nil {
				return err
			}
		}
		for _, s := range scripts {
			if err := db.ScriptLoad(ctx, s.text).Err(); err != nil {
				return err
			}
		}
		return sys.await(ctx)
	}
	return errors.New("has no column")
}
