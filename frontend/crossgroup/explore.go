package crossgroup

import (
	"context"
	"iter"
	"maps"
	"slices"

	"coordd/commands"
	crossgroupstate "coordd/commands/state/crossgroup"
	"coordd/ring"
	"coordd/store"
)

// maxExplorers is how many evaluations of a node may wait for reads in the middle of a script, with its memory.
const maxExplorers = 16

// Previews are from different moments, so a script may loop for ever on them, as on a linked list that seems to have
// a cycle. Such a run ends after firstPreviewSteps, and a round holds the keys that it has found. A script that
// needs more steps gets previewStepsGrowth times as many after each such run.
const (
	firstPreviewSteps  = 1 << 22
	previewStepsGrowth = 8
)

// explorer finds the keys of a script that fails on an absent one, or follows a chain of names. Each round would
// find only one more. The explorer runs the script on previews instead, which are copies of keys that are not
// held. Such a run is only a guess at the keys: the next round holds them all, and runs the script again.
//
// A preview from another node costs a round trip, but the keys that a run has found absent are read together. So
// each run may wait for twice as many previews as the one before, and then takes further keys to be absent.
type explorer struct {
	*replicas
	previews map[store.Need]*stateCopy
	room     int // bytes that further previews may have

	// Of the current run.
	waits    int // for other nodes, that are left
	imported map[store.Need]bool
	limited  bool // a script has had fewer steps than are configured
}

func (e *evaluator) newExplorer(ctx context.Context, p *plan) *explorer {
	return &explorer{
		replicas: &replicas{Coordinator: e.Coordinator, ctx: ctx, slots: p.slots, localWait: &e.localWait},
		previews: map[store.Need]*stateCopy{}, room: e.limit - e.bytes, imported: map[store.Need]bool{},
	}
}

// explore runs the commands until they have had a copy or a preview of all their keys, and all their listings.
func (e *evaluator) explore(ctx context.Context, p *plan, run func() error) error {
	limited, cancel := context.WithTimeout(ctx, e.timeToFindKeys())
	defer cancel()
	if e.exploring.Acquire(limited, 1) != nil {
		return e.cfg.Unavailable
	}
	defer e.exploring.Release(1)
	x := e.newExplorer(limited, p)
	e.explorer = x
	defer func() { e.explorer = nil }()
	missing := x.missing(e.evaluation)
	for waits := 1; ; waits *= 2 {
		x.preview(missing)
		x.waits, x.limited = waits, false
		clear(x.imported)
		if err := run(); err != nil {
			return err
		}
		missing = x.missing(e.evaluation)
		switch {
		case e.listings.bytes > e.limit:
			return errOverLimit
		case x.failure != nil && ctx.Err() == nil && limited.Err() != nil:
			return errTooManyRounds
		case x.failure != nil:
			e.groups |= x.failed
			return x.failure
		case x.limited && slices.ContainsFunc(e.commands, (*evaluatedCommand).exceededScriptLimit):
			e.ran, e.previewSteps = 0, max(e.previewSteps, firstPreviewSteps)*previewStepsGrowth
			if len(e.needs) > len(e.copies) {
				return nil
			}
		case len(missing) == 0, x.room < 0: // then the next round finds out whether the copies are too large
			return nil
		}
	}
}

// ScriptSteps implements store.Originals.
func (e *evaluator) ScriptSteps(limit int) int {
	steps := max(e.previewSteps, firstPreviewSteps)
	if e.explorer == nil || limit <= steps {
		return limit
	}
	e.explorer.limited = true
	return steps
}

func (c *evaluatedCommand) exceededScriptLimit() bool { return commands.ExceededScriptLimit(c.reply) }

// missing returns the keys that have neither a copy nor a preview.
func (x *explorer) missing(e *evaluation) []store.Need {
	return slices.DeleteFunc(slices.Clone(e.needs[len(e.copies):]), func(n store.Need) bool {
		return n.Kind != store.NeedsKey || x.previews[n] != nil
	})
}

// Preload implements store.Originals.
func (e *evaluator) Preload(tx *store.Tx, args []string, keys iter.Seq[int]) {
	x := e.explorer
	if x == nil {
		return
	}
	var wanted, unread []store.Need
	for at := range keys {
		n := store.Need{Kind: store.NeedsKey, DB: tx.DB(), Name: args[at]}
		if !e.need(n) || e.copied[n] || x.imported[n] {
			continue
		}
		wanted = append(wanted, n)
		if x.previews[n] == nil {
			unread = append(unread, n)
		}
	}
	if slices.ContainsFunc(unread, x.isRemote) {
		x.waits--
	}
	if x.waits < 0 {
		unread = slices.DeleteFunc(unread, x.isRemote)
	}
	x.preview(unread)
	for _, n := range wanted {
		if s := x.previews[n]; s != nil && !x.imported[n] {
			x.imported[s.Need] = true
			e.importKey(tx, s, &e.previewed)
		}
	}
}

func (x *explorer) groupOf(n store.Need) int { return x.slots.Owner(ring.SlotOf(n.Name)) }

func (x *explorer) isRemote(n store.Need) bool {
	group := x.groupOf(n)
	return x.cfg.Cluster.Group(group).Engine() == nil || x.localWait.hasGivenUp(x.catchUps[group])
}

// preview reads keys from all their groups at once.
func (x *explorer) preview(keys []store.Need) {
	if len(keys) == 0 || x.room < 0 {
		return
	}
	orders := map[int]*crossgroupstate.Order{}
	for _, n := range keys {
		group := x.groupOf(n)
		if orders[group] == nil {
			orders[group] = &crossgroupstate.Order{Limit: x.room, Loans: !x.isRemote(n)}
		}
		orders[group].Needs = append(orders[group].Needs, n)
	}
	groups := slices.Collect(maps.Keys(orders))
	for i, reply := range x.read(groups, 0, func(group int) []string { return crossgroupstate.Export(orders[group]) }) {
		if reply.IsError() {
			x.room = -1
			return
		}
		for _, c := range crossgroupstate.ParseExported(reply).Copies {
			x.previews[c.Need] = x.withLoan(groups[i], c)
			x.room -= c.Size()
		}
	}
}

// withLoan leaves the value out if it has just been written, which makes the guess no worse than a stale one.
func (x *explorer) withLoan(group int, c *crossgroupstate.Copy) *stateCopy {
	s, lent := &stateCopy{Copy: c}, false
	if engine := x.cfg.Cluster.Group(group).Engine(); engine != nil && c.Version != 0 {
		s.loan, lent = engine.Lend(c.DB, c.Name, c.Version)
	}
	if !lent {
		s.Version = 0
	}
	return s
}
