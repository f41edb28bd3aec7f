package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"coordd/bench/internal/rounds"
)

// syncsPerProbe is the number of appends with which the disk is timed.
const syncsPerProbe = 300

// rowResult is what has been measured of a row.
type rowResult struct {
	row
	samples   [][]sample // by contender and round; only complete rounds
	peakBytes []int64    // by contender: the RSS of its largest process
	elections int
}

func (r *rowResult) rounds() int { return len(r.samples[0]) }

func (r *rowResult) series(contender int, value func(sample) float64) (all rounds.Series) {
	for _, s := range r.samples[contender] {
		all = append(all, value(s))
	}
	return all
}

// ratio compares the first contender with another.
func (r *rowResult) ratio(m metric, other int) rounds.Ratio {
	if m.own && !r.contenders[other].isBefore() {
		return rounds.Estimate(r.series(0, m.value))
	}
	return r.series(0, m.value).Over(r.series(other, m.value))
}

func (r *rowResult) decidingRatios() (all []rounds.Ratio) {
	for _, m := range r.deciding {
		for other := 1; other < len(r.contenders); other++ {
			all = append(all, r.ratio(m, other))
		}
	}
	return all
}

// repeat adds rounds until the rule is met. After the deadline it adds only the rule's minimum.
func (r *rowResult) repeat(rule rounds.Rule, deadline time.Time, turn func(contender int) (sample, error)) error {
	for n := 0; !rule.Done(n, r.decidingRatios()) && (n < rule.Min || time.Now().Before(deadline)); n++ {
		round := make([]sample, len(r.contenders))
		for _, i := range rounds.Order(n, len(round)) {
			var err error
			if round[i], err = turn(i); err != nil {
				return fmt.Errorf("%s, round %d: %w", r.contenders[i].name, n+1, err)
			}
		}
		for i, s := range round {
			r.samples[i] = append(r.samples[i], s)
		}
	}
	return nil
}

// measureRows gives each row its share of what is left of the budget. A row that fails is
// recorded with the rounds that it has completed, and the next one begins.
func (r *report) measureRows(ctx context.Context, chosen []row, dir string, have programs) {
	end, weights := time.Now().Add(r.config.budget), 0
	for _, next := range chosen {
		weights += next.weight()
	}
	for _, next := range chosen {
		if ctx.Err() != nil {
			return
		}
		began := time.Now()
		deadline := began.Add(end.Sub(began) / time.Duration(weights) * time.Duration(next.weight()))
		weights -= next.weight()
		res := &rowResult{row: next, samples: make([][]sample, len(next.contenders)), peakBytes: make([]int64, len(next.contenders))}
		r.measurePart(next.name, dir, func(dir string) error { return res.measure(ctx, r.config, dir, have, deadline) })
		if res.rounds() > 0 {
			r.rows = append(r.rows, res)
			fmt.Fprintln(os.Stderr, "   ", res.decidingRatios())
		}
	}
}

// measurePart times the disk, runs a row or a phase in a directory of its own, and records a failure.
func (r *report) measurePart(name, dir string, measure func(dir string) error) {
	began, partDir := time.Now(), filepath.Join(dir, "part")
	syncs, err := measureDisk(dir, syncsPerProbe)
	r.results.syncs = append(r.results.syncs, syncs...)
	err = errors.Join(err, measure(partDir), os.RemoveAll(partDir))
	fmt.Fprintf(os.Stderr, "%s: %s\n", name, time.Since(began).Round(time.Second))
	if err != nil {
		r.results.failures = append(r.results.failures, fmt.Sprintf("%s: %v", name, err))
		fmt.Fprintln(os.Stderr, "    failed:", err)
	}
}

// measure runs the row on new processes, so that no data, timer or background work of another
// row is charged to it.
func (r *rowResult) measure(ctx context.Context, cfg config, dir string, have programs, deadline time.Time) error {
	ctx, cancel := context.WithCancel(ctx) // ends the load generators
	defer cancel()
	runners := make([]*runner, len(r.contenders))
	var steady []*system // those that have no reason to hold an election
	for i, c := range r.contenders {
		runners[i] = &runner{contender: c, sys: &system{}, timeout: cfg.timeout}
		defer runners[i].sys.kill()
		if err := runners[i].start(ctx, filepath.Join(dir, strconv.Itoa(i)), have, cfg.turn); err != nil {
			return fmt.Errorf("%s: %w", c.name, err)
		}
		if c.groups == 0 {
			steady = append(steady, runners[i].sys)
		}
	}
	before, err := terms(ctx, steady)
	if err != nil {
		return err
	}
	err = r.repeat(cfg.rule(), deadline, func(i int) (sample, error) { return runners[i].turn(ctx, cfg.turn) })
	for i, runner := range runners {
		for _, node := range runner.sys.nodes {
			r.peakBytes[i] = max(r.peakBytes[i], node.peakBytes())
		}
	}
	if err != nil {
		return err
	}
	after, err := terms(ctx, steady)
	r.elections = max(0, after-before)
	return err
}
