package crossgroup

import (
	"context"
	"maps"
	"slices"
	"sync"

	crossgroupstate "coordd/commands/state/crossgroup"
	"coordd/store"
)

// A script that reaches undeclared keys runs at least twice. On a node with all replicas, the first run needs no log
// entry: it reads previews, however stale. The first round then holds the keys that this run has used, instead of the
// declared ones. A wrong guess costs only the further round that it was meant to save.

// maxWideScripts bounds wideScripts.
const maxWideScripts = 1024

// wideScripts has the scripts and functions whose last run on copies used an undeclared key. It is safe for concurrent use.
type wideScripts struct {
	mu  sync.Mutex // guards all
	all map[store.Need]bool
}

func (w *wideScripts) has(script store.Need) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.all[script]
}

// note takes what a complete run of a script has used.
func (w *wideScripts) note(script store.Need, call command, used map[store.Need]bool) {
	undeclared := maps.Clone(used)
	for _, at := range call.keys {
		delete(undeclared, store.Need{Kind: store.NeedsKey, DB: call.DB, Name: call.args[at]})
	}
	maps.DeleteFunc(undeclared, func(n store.Need, _ bool) bool { return n.Kind != store.NeedsKey })
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(undeclared) == 0 {
		delete(w.all, script)
		return
	}
	if w.all == nil || len(w.all) >= maxWideScripts {
		w.all = map[store.Need]bool{}
	}
	w.all[script] = true
}

// mayGuess reports whether the keys of a script are left to guess.
func (e *evaluator) mayGuess(script store.Need) bool {
	if !e.shared || !e.wide.has(script) {
		return false
	}
	for group := range e.cfg.Cluster.Map().Groups {
		if e.cfg.Cluster.Group(group).Engine() == nil {
			return false
		}
	}
	return true
}

// guess runs the commands on this node's replicas, if that may find keys. Whatever goes wrong there, the rounds
// find out again.
func (e *evaluator) guess(ctx context.Context) error {
	if !slices.ContainsFunc(e.commands, func(c *evaluatedCommand) bool { return c.guessed }) {
		return nil
	}
	if e.exploring.Acquire(ctx, 1) != nil {
		return e.cfg.Unavailable
	}
	defer e.exploring.Release(1)
	p := e.newPlan()
	e.restart(false)
	declared := len(e.needs)
	x := e.newExplorer(ctx, p)
	x.stale = true
	if !e.copyDeclared(x, p) {
		return nil
	}
	e.explorer = x
	defer func() { e.explorer = nil }()
	err := e.runCommands(p, nil)
	e.ran = 0
	if err == errTooManyNames {
		return err
	}
	waited := slices.ContainsFunc(slices.Collect(maps.Values(x.previews)), (*stateCopy).hasWaiters)
	if !waited && e.mayYield() && !e.evaluations.claim(e.commands[0].of, namesOf(e.needs[declared:])) {
		return errYielded
	}
	return nil
}

// copyDeclared gives the evaluation stale copies of what it needs so far, such as the scripts.
func (e *evaluator) copyDeclared(x *explorer, p *plan) (ok bool) {
	probes, copies := e.order(p, e.limit, e.mayBorrow), crossgroupstate.Replies{}
	groups := slices.Collect(members(p.groups()))
	replies := x.read(groups, 0, func(group int) []string { return p.share(group).Probes[0].Args })
	for i := range replies {
		copies[groups[i]] = replies[i : i+1]
	}
	lend := func(group int, s *stateCopy) error {
		*s = *x.withLoan(group, s.Copy)
		return nil
	}
	return x.failure == nil && e.accept(probes, copies, e.limit, lend) == nil
}
