package lock

import (
	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/coordination/listing"
	"coordd/commands/internal/handler"
	"coordd/commands/trait"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/store"
)

// Specs are the lock commands. LOCK is not DenyOOM, because a holder must be
// able to renew when memory is short.
var Specs = handler.WithUsage([]core.Spec{
	{
		Name: "lock", Arity: -4, Flags: core.Write | core.Fast | core.Blocking, Traits: trait.Acquires | trait.Renews, TakesEarly: takesEarly, Keys: core.OneKey, KeyMode: core.KeyUpdate, Categories: []string{"keyspace"}, Since: "coordd", Data: lock,
		NoOp:    handler.NoOpIf(isTakenByOthers, lock),
		Renewal: &core.Renewal{TTLAt: 3, Lost: handler.MemberLost},
		Syntax:  "name owner ttl-ms [WAIT ms] [SHARED | PERMITS n] [TOKEN token [EXCLUSIVE] [EARLY | DETACH]]",
		Summary: "Acquires or renews a lock with a TTL and returns its fencing token. WAIT blocks in FIFO order (0: no timeout). TOKEN only renews.",
	},
	{
		Name: "lockinfo", Arity: 2, Flags: core.Read | core.NonDeterministic, Unbounded: core.Always, Keys: core.OneKey, Categories: []string{"keyspace"}, Since: "coordd", Data: lockInfo,
		Syntax:  "name",
		Summary: "Returns a lock's holders, with their tokens and TTLs, and its waiters.",
	},
	{
		Name: "lockscan", Arity: -2, Flags: listing.Flags, SinceFeature: features.V2, Traits: trait.Listing, Categories: []string{"keyspace"}, Since: "coordd", Data: lockScan,
		Syntax:       "cursor [MATCH pattern] [COUNT count] [FULL]",
		OptionsSince: map[string]int{"FULL": features.V7},
		Summary:      "Iterates over the held locks, with their holders and waiters.",
	},
	{
		Name: "unlock", Arity: 3, Flags: core.Write | core.Fast, Traits: trait.Renews, Keys: core.OneKey, KeyMode: core.KeyUpdate, Categories: []string{"keyspace"}, Since: "coordd", Data: unlock,
		Syntax:       "name owner [TOKEN token]",
		OptionsSince: map[string]int{"TOKEN": features.V5},
		Summary:      "Releases a lock.",
	},
}, tokenConflicts...)

// lock grants or renews a lock. Each grant has a larger token than all earlier ones,
// so a service can reject an expired holder. New requests do not overtake waiters,
// or readers could starve a writer. A holder may, because they wait for it.
//
// lock never blocks; for WAIT see commands.Turns.
func lock(tx *store.Tx, args []string) resp.Reply {
	if namesToken(tx, args, 4) {
		return renew(tx, args)
	}
	r, refusal := parseLock(args, tx.Now())
	if r.modeTwice && tx.FeatureVersion() >= features.V6 {
		return errs.Syntax
	}
	if refusal.IsError() {
		return refusal
	}
	held, err := tx.Lock(r.name)
	switch refusal := core.ShortageOf(tx).RefuseNewState(); {
	case err != nil:
		return errs.FromStore(err)
	case refusal.IsError() && !r.renews(held):
		return refusal
	case !r.fits(held), !isTurn(tx, r, held):
		return resp.Null
	}
	return resp.Int(int64(r.take(tx, held)))
}

// isTakenByOthers reports whether a request to acquire a lock conflicts with its holders.
func isTakenByOthers(tx *store.Tx, args []string) bool {
	held, _ := tx.Lock(args[1])
	if held == nil || namesToken(tx, args, 4) {
		return false
	}
	r, _ := parseLock(args, tx.Now())
	return !r.fits(held)
}

// isTurn reports whether no other owner is ahead in the wait queue.
func isTurn(tx *store.Tx, r lockRequest, held *store.Lock) bool {
	q := waitQueuesOf(tx)
	if _, holds := held.Holder(r.owner); holds || q.empty() {
		return true
	}
	first := q.first(lockID{tx.DB(), r.name})
	return first == "" || first == r.owner
}

func unlock(tx *store.Tx, args []string) resp.Reply {
	name, owner := args[1], args[2]
	h, holds, err := holderOf(tx, name, owner)
	switch {
	case len(args) > 3 && !isToken(args[4]):
		return errLockToken
	case err != nil:
		return errs.FromStore(err)
	case !holds || len(args) > 3 && !hasToken(h, args[4]):
		return resp.Int(0)
	}
	_, isLast := tx.SoleHolder(name)
	if isLast && tx.MayPackLock(name, owner) {
		tx.DeleteLock(name, owner)
	} else {
		l, _ := tx.MakeLock(name)
		l.Remove(owner)
	}
	core.Notify(tx, core.GenericEvents, "unlock", name)
	if isLast {
		core.Notify(tx, core.GenericEvents, "del", name)
	}
	return resp.Int(1)
}

// holderOf returns what an owner holds of a lock.
func holderOf(tx *store.Tx, name, owner string) (h store.Holder, holds bool, err error) {
	if h, ok := tx.SoleHolder(name); ok {
		return h, h.Owner == owner, nil
	}
	l, err := tx.Lock(name)
	h, holds = l.Holder(owner)
	return h, holds, err
}

// lockInfo replies null for a free lock, which has no waiters either.
func lockInfo(tx *store.Tx, args []string) resp.Reply {
	held, err := tx.Lock(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	if held == nil {
		return resp.Null
	}
	q, lock := waitQueuesOf(tx), lockID{tx.DB(), args[1]}
	next := q.first(lock)
	var fields []resp.Reply
	all := handler.NewReply(tx, resp.ArrayKind, 0)
	for _, h := range holdersByToken(held, held.Len()) {
		its := holderFields(tx, held, h)
		if held.Mode() == store.Exclusive {
			fields = its // kept at the top level for compatibility
		}
		all.Add(resp.Map(its...))
	}
	return resp.Map(append(fields,
		resp.Bulk("mode"), resp.Bulk(held.Mode().String()),
		resp.Bulk("holders"), all.Reply(),
		resp.Bulk("waiting"), resp.Int(int64(q.read(queuePrefix+lock.text()).Len())),
		resp.Bulk("next"), handler.BulkOrNull(next, next != ""),
	)...)
}

// holderFields describes a holder. The ttl is -1 after PERSIST.
func holderFields(tx *store.Tx, held *store.Lock, h store.Holder) []resp.Reply {
	fields := []resp.Reply{
		resp.Bulk("owner"), resp.Bulk(h.Owner),
		resp.Bulk("token"), resp.Int(int64(h.Token)),
		resp.Bulk("ttl"), resp.Int(handler.TimeLeft(tx.WallTime(held.MemberExpiry(h.Owner)), tx.Now(), 1)),
	}
	if held.Mode() == store.Permits {
		fields = append(fields, resp.Bulk("permits"), resp.Int(int64(h.Permits)))
	}
	return fields
}

// takesEarly allows EARLY after a renewal by token.
func takesEarly(args []string) bool {
	if len(args) < 6 || !handler.IsKeyword(args[4], "TOKEN") {
		return false
	}
	return len(args) == 6 || len(args) == 7 && handler.IsKeyword(args[6], "EXCLUSIVE")
}
