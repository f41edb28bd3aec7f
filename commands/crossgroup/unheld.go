package crossgroup

import (
	"context"
	"hash/maphash"
	"slices"
	"sync/atomic"

	"coordd/commands"
	"coordd/store"
)

// Scripts that only read a shared key need not take turns. Such a key is not held, but read once all others
// are held, and the transaction takes effect as of that read. That works for the keys of one group. A node
// guesses them from earlier runs, and an attempt that guessed wrong is repeated with all keys held.

// declaration is a key that a command names. script is zero for any other command.
type declaration struct{ script, key store.Need }

// readHints remembers recent declarations that were contended and not written.
type readHints [1024]atomic.Uint64

var hintSeed = maphash.MakeSeed()

func (h *readHints) slot(d declaration) (slot *atomic.Uint64, hash uint64) {
	hash = maphash.Comparable(hintSeed, d)
	return &h[hash%uint64(len(h))], hash
}

// chooseUnheld picks the keys that an attempt will not hold.
func (t *transaction) chooseUnheld(p *plan) {
	e := t.evaluation
	if e.unheld = nil; !t.guesses || len(e.needs) > manyKeys {
		return
	}
	hinted := map[store.Need]int{}
	for _, d := range e.declared {
		if slot, hash := t.hints.slot(d); slot.Load() == hash && hinted[d.key] >= 0 {
			hinted[d.key]++
		} else {
			hinted[d.key] = -1
		}
	}
	group, most := 0, 0
	for _, n := range e.needs {
		if hinted[n] > most {
			group, most = p.groupOf(n.Name), hinted[n]
		}
	}
	for _, n := range e.needs {
		if hinted[n] > 0 && p.groupOf(n.Name) == group {
			e.unheld = append(e.unheld, n)
			p.share(group) // it may have events
		}
	}
}

// readUnheld adds their copies to the replies of the hold steps.
func (t *transaction) readUnheld(ctx context.Context, a *attempt, p *plan, probes []ref, probed replies) ([]ref, error) {
	unheld := t.evaluation.unheld
	if len(unheld) == 0 {
		return probes, nil
	}
	group := p.groupOf(unheld[0].Name)
	view := commands.Transaction{Calls: []commands.Call{
		{Args: []string{exportName, encode(&order{Limit: t.limit, Needs: unheld, Loans: t.mayBorrow(group)})}}, {Args: []string{readingName}},
	}}
	for _, n := range unheld {
		view.Calls[1].Args = append(view.Calls[1].Args, n.Name)
		view.Calls = append(view.Calls, commands.Call{DB: n.DB, Args: []string{"touch", n.Name}}) // is refused if it is held or has moved
	}
	ctx, cancel := context.WithTimeout(ctx, maxLocalWait)
	defer cancel()
	read, err := t.cfg.Cluster.Group(group).View(ctx, [][]byte{commands.EncodeCommand(nil, 0, view.Encode(true))})
	if err != nil || read[0].IsError() {
		t.guesses = false
		return nil, errTaken
	}
	seen, _ := parseReading(read[0].Elems[1])
	if a.seen.add(seen); t.checksExpiry() && a.seen.torn() {
		return nil, errExpiring
	}
	probed[group] = append(probed[group], read[0].Elems[0])
	return append(probes, ref{group, len(probed[group]) - 1}), nil
}

// checkUnheld follows the first round of an attempt, and its write-back if it is complete.
func (t *transaction) checkUnheld(contended bool) error {
	e := t.evaluation
	if !t.guesses || !contended && e.unheld == nil {
		return nil
	}
	onlyRead := map[store.Need]bool{}
	for _, c := range e.readKeys() {
		onlyRead[c.Need] = e.complete()
	}
	for _, d := range e.declared {
		if slot, hash := t.hints.slot(d); onlyRead[d.key] {
			slot.Store(hash)
		} else {
			slot.CompareAndSwap(hash, 0)
		}
	}
	if t.guesses = !slices.ContainsFunc(e.unheld, func(n store.Need) bool { return !onlyRead[n] }); !t.guesses {
		return errAgain
	}
	return nil
}

// readKeys returns the copies of the keys that exist, and that the current round has not changed.
func (e *evaluation) readKeys() []*stateCopy {
	if e.start == nil { // ONCE had all replies
		return nil
	}
	view := e.scratch.View(0)
	defer view.Release()
	return slices.DeleteFunc(slices.Clone(e.copies), func(c *stateCopy) bool {
		return c.Kind != store.NeedsKey || c.patched || view.On(c.DB).Type(c.Name) == store.NoneType
	})
}
