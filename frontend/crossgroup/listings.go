package crossgroup

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"coordd/commands"
	"coordd/commands/core"
	crossgroupstate "coordd/commands/state/crossgroup"
	"coordd/commands/trait"
	"coordd/internal/slots"
	"coordd/resp"
	"coordd/store"
)

// listings has the groups' replies to the SCAN, KEYS and DBSIZE of an evaluation. They are ordinary reads of each
// group, made while all are held and have stopped expiry. Each is read only once in an attempt.
type listings struct {
	byCall map[string]store.Listing
	bytes  int
}

// holdKeyspace makes the next attempts hold every group, so that listings show one moment.
func (e *evaluator) holdKeyspace() { e.holdsAll, e.reads = true, 0 }

// alignExpiry makes the groups that have stopped expiry agree on the time of that, which is then the evaluation's.
func (e *evaluator) alignExpiry(ctx context.Context, p *plan) error {
	if !e.holdsAll {
		return nil
	}
	e.now, e.joined = e.current.seen.Now, core.AllGroups
	_, errs := inParallel(p.shares, func(s *share) (resp.Reply, error) {
		return e.send(ctx, s.group, crossgroupstate.MoveStop(e.current.terms.ID, e.now))
	})
	if cmp.Or(errs...) != nil {
		return e.cfg.Unavailable
	}
	return nil
}

// List implements store.Originals. Only an explorer may wait for a listing that has not been read.
func (e *evaluator) List(tx *store.Tx, args []string) store.Listing {
	const stepsPerKey = 16 // as for a key of the store
	call := string(core.EncodeCommand(nil, tx.DB(), args))
	l, known := e.listings.byCall[call]
	if !known && e.holdsAll && e.explorer != nil && !e.explorer.stale && e.listings.bytes <= e.limit {
		l, known = e.explorer.list(tx, e.transaction.table.Lookup(args[0]), args)
		if known {
			e.listings.add(call, l)
		}
	}
	if !known || e.listings.bytes > e.limit {
		e.unlisted = true
		return store.Listing{Failure: commands.HeldAll().Str} // which a script cannot catch
	}
	tx.Account().Spend(stepsPerKey * len(l.Keys))
	l.Keys = slices.DeleteFunc(slices.Clone(l.Keys), func(key string) bool {
		return e.known[store.Need{Kind: store.NeedsKey, DB: tx.DB(), Name: key}]
	})
	l.Count -= e.existing[tx.DB()] + e.previewed[tx.DB()]
	return l
}

func (ls *listings) add(call string, l store.Listing) {
	const headerBytes = 16 // of a string
	if ls.byCall == nil {
		ls.byCall = map[string]store.Listing{}
	}
	ls.byCall[call] = l
	ls.bytes += len(call)
	for _, key := range l.Keys {
		ls.bytes += headerBytes + len(key)
	}
}

// list runs a command on the slots of every group. tx is that of the command, in a store.Scratch.
func (r *replicas) list(tx *store.Tx, spec *core.Spec, args []string) (l store.Listing, ok bool) {
	var groups []int
	for group := range r.slots.Groups {
		if r.slotsOf(group).Len() > 0 {
			groups = append(groups, group)
		}
	}
	replies := r.read(groups, tx.DB(), func(group int) []string { return commands.InSlots(r.slotsOf(group), true, args) })
	for i := range replies {
		covered, reply, wrapped := commands.Covered(replies[i])
		if commands.IsWrongGroup(reply) || wrapped && covered != r.slotsOf(groups[i]) {
			r.failure = errMoved
		}
		replies[i] = reply
	}
	switch failed := slices.IndexFunc(replies, resp.Reply.IsError); {
	case r.failure != nil:
		return l, false
	case failed >= 0:
		return store.Listing{Failure: replies[failed].Str}, true
	case spec.Is(trait.Scan):
		return mergePages(tx, replies), true
	}
	for _, reply := range replies {
		l.Count += int(reply.Int)
		for _, key := range reply.Elems {
			l.Keys = append(l.Keys, strings.Clone(key.Str))
		}
	}
	return l, true
}

// mergePages makes one page of the groups' replies to a SCAN. A cursor means the same in all of them, so the page
// ends at the lowest next one.
func mergePages(tx *store.Tx, pages []resp.Reply) (l store.Listing) {
	for _, page := range pages {
		next, _ := strconv.ParseUint(page.Elems[0].Str, 10, 64) // a group has formatted it
		if next != 0 && (l.Next == 0 || next < l.Next) {
			l.Next = next
		}
	}
	for _, page := range pages {
		for _, key := range page.Elems[1].Elems {
			if l.Next == 0 || store.CursorOf(tx.ScanPosition(key.Str), tx.FeatureVersion()) < l.Next {
				l.Keys = append(l.Keys, strings.Clone(key.Str))
			}
		}
	}
	return l
}

func (r *replicas) slotsOf(group int) slots.Set {
	if r.owned == nil {
		for g := range r.slots.Groups {
			r.owned = append(r.owned, r.slots.Ring.SlotsOf(g+1))
		}
	}
	return r.owned[group]
}
