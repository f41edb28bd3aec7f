package pick

import (
	"strings"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/coordination/records"
	"coordd/commands/internal/handler"
	"coordd/internal/features"
	"coordd/internal/hiddenkey"
	"coordd/resp"
	"coordd/store"
)

// A drain is an operator's order, so only POOLUNDRAIN, POOLRETIRE and a flush end it. It is looked up whenever a
// pool is read, so it applies however its member has arrived.
const (
	maxDrains    = 10_000 // of one pool
	maxNameBytes = 1024   // of a pool or member in a drain or record
)

// drainsOf returns the records of a pool's drains by member, or nil.
func drainsOf(tx *store.Tx, pool string) *store.Hash {
	return hiddenHash(tx, hiddenkey.DrainsPrefix, pool)
}

func hiddenHash(tx *store.Tx, prefix, pool string) *store.Hash {
	if tx.FeatureVersion() < features.V7 {
		return nil
	}
	h, _ := tx.Reserved().Hash(prefix + pool)
	return h
}

func recordIn(h *store.Hash, member string) (r records.Record, ok bool) {
	text, ok := h.Get(member)
	if ok {
		r = records.Parse(text)
	}
	return r, ok
}

// drainSet is the members of a hash of drains. It never changes.
type drainSet map[string]bool

func newDrainSet(drains *store.Hash) drainSet {
	if drains.Len() == 0 {
		return nil
	}
	set := make(drainSet, drains.Len())
	drains.Each(func(member, _ string) bool {
		set[strings.Clone(member)] = true
		return true
	})
	return set
}

// matches compares contents, because a cached pool follows its collection through renames and rollbacks.
func (s drainSet) matches(drains *store.Hash) bool {
	same := len(s) == drains.Len()
	drains.Each(func(member, _ string) bool {
		same = same && s[member]
		return same
	})
	return same
}

// checkNames returns the error for a pool and member that cannot get a drain or record.
func checkNames(tx *store.Tx, pool, member string) (of handler.Collection, refusal resp.Reply) {
	if max(len(pool), len(member)) > maxNameBytes {
		return nil, errLongName
	}
	return handler.CollectionAt(tx, pool, false)
}

// poolDrain replies 0 if the member was drained already. That drain keeps its time, and its reason unless one is given.
func poolDrain(tx *store.Tx, args []string) resp.Reply {
	pool, member := args[1], args[2]
	hasReason := len(args) == 5 && handler.IsKeyword(args[3], "REASON")
	if len(args) > 3 && !hasReason {
		return errs.Syntax
	}
	if _, refusal := checkNames(tx, pool, member); refusal.IsError() {
		return refusal
	}
	drain, exists := recordIn(drainsOf(tx, pool), member)
	if refusal := core.ShortageOf(tx).RefuseNewState(); refusal.IsError() {
		return refusal
	}
	if !exists && drainsOf(tx, pool).Len() >= maxDrains {
		return errDrains
	}
	if !exists {
		drain.Time = tx.Now()
	}
	if hasReason {
		drain.Reason = args[4]
	}
	drains, _ := tx.Reserved().MakeHash(hiddenkey.DrainsPrefix + pool)
	drains.Put(member, drain.Encode())
	if exists {
		return resp.Int(0)
	}
	tx.RepeatMember(pool, member)
	core.Notify(tx, core.GenericEvents, "pooldrain", pool)
	return resp.Int(1)
}

func poolUndrain(tx *store.Tx, args []string) resp.Reply {
	pool, member := args[1], args[2]
	if !removeHidden(tx, hiddenkey.DrainsPrefix, pool, member) {
		return resp.Int(0)
	}
	tx.DeclarePool(pool) // until now the drain said so
	tx.RepeatMember(pool, member)
	core.Notify(tx, core.GenericEvents, "poolundrain", pool)
	return resp.Int(1)
}

// removeHidden deletes a member's drain or record, and reports whether it had one.
func removeHidden(tx *store.Tx, prefix, pool, member string) bool {
	if _, ok := hiddenHash(tx, prefix, pool).Get(member); !ok {
		return false
	}
	h, _ := tx.Reserved().MakeHash(prefix + pool)
	return h.Remove(member)
}
