package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"time"
)

// programs are the paths of what the rows run, apart from what is on the PATH.
type programs struct {
	coordd, before string
	redis8         string
	etcdLoad, kvdb string
	bullMQ         string
}

// phase is a measurement that follows the rows, and has a section of its own.
type phase struct {
	name string
	run  func(ctx context.Context, r *report, dir, binary string) error
}

var phases = []phase{
	{"1,000,000 keys", func(ctx context.Context, r *report, dir, binary string) (err error) {
		r.large, err = measureLarge(ctx, dir, binary)
		return err
	}},
	{"snapshots: 50 clients", func(ctx context.Context, r *report, dir, binary string) (err error) {
		r.crowd, err = measureCrowd(ctx, dir, binary)
		return err
	}},
	{"snapshots: one client", func(ctx context.Context, r *report, dir, binary string) (err error) {
		r.pauses, err = measurePauses(ctx, dir, binary)
		return err
	}},
}

// chosenPhases leaves the phases out with -before, which they do not measure, unless -run names them.
func chosenPhases(cfg config) []phase {
	return slices.DeleteFunc(slices.Clone(phases), func(p phase) bool {
		return !cfg.selects(p.name, false) || cfg.before != "" && cfg.run == nil
	})
}

// compare is the main benchmark.
func compare(ctx context.Context, cfg config, root, dir, binary string) error {
	rows := chosenRows(cfg)
	have := programs{coordd: binary, before: cfg.before, redis8: cfg.redis8}
	if err := have.provide(ctx, rows, root, dir); err != nil {
		return err
	}
	rep := report{date: time.Now(), config: cfg, machine: readMachine(ctx, root, dir), results: newResults(0)}
	if cfg.redis8 != "" {
		rep.machine.redis += " and " + orUnknown(parseRedisVersion(output(ctx, root, cfg.redis8, "--version")))
	}
	rep.measureRows(ctx, rows, dir, have)
	for _, p := range chosenPhases(cfg) {
		if ctx.Err() == nil {
			rep.measurePart(p.name, dir, func(dir string) error { return p.run(ctx, &rep, dir, binary) })
		}
	}
	if ctx.Err() != nil { // an interrupted run does not replace the page
		rep.config.out, rep.config.charts = "-", ""
	}
	return errors.Join(write(rep.config.out, rep.render()), rep.writeCharts(), rep.results.failed(), ctx.Err())
}

// provide finds or builds what the rows need, so that nothing is missed in the middle of a run.
func (p *programs) provide(ctx context.Context, rows []row, root, dir string) (err error) {
	needs := func(k kind) bool {
		return slices.ContainsFunc(rows, func(r row) bool {
			return slices.ContainsFunc(r.contenders, func(c contender) bool { return c.kind == k })
		})
	}
	installed := []string{"redis-server", "redis-benchmark"}
	if needs(etcdKind) {
		installed = append(installed, "etcd")
	}
	for _, name := range installed {
		if _, err := exec.LookPath(name); err != nil {
			return fmt.Errorf("%s is not installed (Debian, Ubuntu: apt-get install redis-server redis-tools etcd-server)", name)
		}
	}
	if slices.ContainsFunc(rows, func(r row) bool { return r.needsNode }) {
		if p.bullMQ, err = findBullMQ(root); err != nil {
			return err
		}
	}
	if needs(etcdKind) {
		p.etcdLoad = filepath.Join(dir, "etcd-load")
		if err := build(ctx, filepath.Join(root, "bench", "etcd"), ".", p.etcdLoad); err != nil {
			return err
		}
	}
	if needs(uhahaKind) {
		p.kvdb = filepath.Join(dir, "kvdb")
		return build(ctx, filepath.Join(root, "bench", "uhaha"), kvdb, p.kvdb)
	}
	return nil
}
