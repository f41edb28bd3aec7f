package keyspace

import (
	"cmp"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/handler"
	"coordd/commands/trait"
	"coordd/internal/features"
	"coordd/internal/syntax"
	"coordd/resp"
	"coordd/store"
)

// MemberExpirySpecs are KeyDB's commands that set the TTL of a member
// (https://docs.keydb.dev/docs/commands/#expiremember). Repeating one is a
// heartbeat.
//
// SADD, ZADD and ZINCRBY keep an existing member's TTL, because a new weight is not
// a heartbeat. Removing the member drops it. HSET clears a field's TTL and HINCRBY
// keeps it, as in Redis 7.4. RENAME, COPY and MOVE keep TTLs; SUNIONSTORE, SMOVE and
// the like do not.
var MemberExpirySpecs = []core.Spec{
	{
		Name: "expiremember", Arity: -4, Flags: core.Write | core.Fast, Traits: trait.Renews, Keys: core.OneKey, KeyMode: core.KeyUpdate, Categories: []string{"keyspace"}, Since: "coordd", Data: expireMember,
		Renewal: &core.Renewal{TTLAt: 3, Unit: expireMemberUnit, Lost: handler.MemberLost},
		Syntax:  expireMemberUsage.Syntax, OptionsSince: expireMemberUsage.OptionsSince,
		Summary: "Sets or renews the TTL of a set, sorted set or hash member, in seconds by default.",
	},
	{
		Name: "expirememberat", Arity: 4, Flags: core.Write | core.Fast, Traits: trait.Renews, Keys: core.OneKey, KeyMode: core.KeyUpdate, Categories: []string{"keyspace"}, Since: "coordd", Data: expireMemberAt,
		Syntax:  "key member unix-time-seconds",
		Summary: "Sets a member's expiry as a Unix time in seconds.",
	},
	{
		Name: "pexpiremember", Arity: 4, Flags: core.Write | core.Fast, Traits: trait.Renews, Keys: core.OneKey, KeyMode: core.KeyUpdate, Categories: []string{"keyspace"}, Since: "coordd", Data: pexpireMember,
		Renewal:      &core.Renewal{TTLAt: 3, Lost: handler.MemberLost},
		TakesEarly:   earlyWithLease,
		Syntax:       "key member milliseconds [LEASE id [EARLY]]",
		OptionsSince: map[string]int{"LEASE": features.V6},
		Summary:      "Sets or renews the TTL of a set, sorted set or hash member in milliseconds.",
	},
	{
		Name: "pexpirememberat", Arity: 4, Flags: core.Write | core.Fast, Traits: trait.Renews, Keys: core.OneKey, KeyMode: core.KeyUpdate, Categories: []string{"keyspace"}, Since: "coordd", Data: pexpireMemberAt,
		Syntax:  "key member unix-time-milliseconds",
		Summary: "Sets a member's expiry as a Unix time in milliseconds.",
	},
}

// memberAt returns the collection at key if m is a member, and nil otherwise. Set
// changing to open it for writing. The reply is zero on success.
func memberAt(tx *store.Tx, key, m string, changing bool) (c handler.ExpiringMembers, refusal resp.Reply) {
	switch tx.Type(key) {
	case store.NoneType:
		return nil, refusal
	case store.HashType:
		h, _ := tx.Hash(key)
		if _, found := h.Get(m); !found {
			return nil, refusal
		}
		if changing {
			h, _ = tx.MakeHash(key)
		}
		return h, refusal
	}
	of, refusal := handler.CollectionAt(tx, key, changing)
	if refusal.IsError() {
		return nil, refusal
	}
	if _, found := of.Weight(m); !found {
		return nil, refusal
	}
	return of, refusal
}

var expireMemberUsage = syntax.NewUsage("expiremember", "key member delay [S | MS]", nil)

// expireMemberUnit returns the milliseconds in a unit of the delay.
func expireMemberUnit(args []string) int64 {
	if handler.IsKeyword(args[len(args)-1], "MS") {
		return 1
	}
	return 1000
}

func expireMember(tx *store.Tx, args []string) resp.Reply {
	switch {
	case len(args) > 5:
		return errs.Arity("expiremember")
	case len(args) == 5 && !handler.IsKeyword(args[4], "S") && !handler.IsKeyword(args[4], "MS"):
		if tx.FeatureVersion() >= features.V6 {
			return expireMemberUsage.At(tx.FeatureVersion()).Error(errUnit.Str)
		}
		return errUnit
	}
	return setMemberDeadline(tx, args, tx.Now(), expireMemberUnit(args))
}

var errLeaseOption = resp.Error("ERR LEASE takes the ID of a lease, or 0 for none")

// earlyWithLease allows EARLY after the option LEASE.
func earlyWithLease(args []string) bool {
	return len(args) > 4 && handler.IsKeyword(args[4], "LEASE")
}

// pexpireMember with LEASE changes only a member of that lease, so a late heartbeat spares a successor.
// That form is the heartbeat of a registration, and declares the pool.
func pexpireMember(tx *store.Tx, args []string) resp.Reply {
	if len(args) > 4 {
		if id, ok := core.ParseInt(args[5]); !ok || id < 0 {
			return errLeaseOption
		}
		if _, refusal := handler.DeadlineOf(args[0], args[3], tx.Now(), 1); refusal.IsError() {
			return refusal
		}
		_, refusal := memberAt(tx, args[1], args[2], false)
		member := store.Attachment{Kind: store.AttachedMember, DB: tx.DB(), Key: args[1], Name: args[2]}
		if cmp.Or(tx.Attachments().LeaseOf(member), "0") != args[5] {
			return handler.ErrorOrZero(refusal)
		}
	}
	reply := setMemberDeadline(tx, args, tx.Now(), 1)
	if len(args) > 4 && reply.Int == 1 {
		tx.DeclarePool(args[1])
	}
	return reply
}

func expireMemberAt(tx *store.Tx, args []string) resp.Reply {
	return setMemberDeadline(tx, args, 0, 1000)
}

func pexpireMemberAt(tx *store.Tx, args []string) resp.Reply {
	return setMemberDeadline(tx, args, 0, 1)
}

// setMemberDeadline is EXPIREMEMBER and related commands: args[3] counts units (in
// ms) from base. A deadline that has passed takes the member out at once.
func setMemberDeadline(tx *store.Tx, args []string, base, unit int64) resp.Reply {
	at, refusal := handler.DeadlineOf(args[0], args[3], base, unit)
	if refusal.IsError() {
		return refusal
	}
	key, m := args[1], args[2]
	c, refusal := memberAt(tx, key, m, true)
	if refusal.IsError() || c == nil {
		return handler.ErrorOrZero(refusal)
	}
	if at > tx.Now() {
		if core.OutOfHeadroom(tx) && c.MemberExpiry(m).At == 0 {
			return errs.OOM
		}
		clock := store.LeaseClock
		if base == 0 {
			clock = store.WallClock
		}
		c.SetMemberExpiry(m, tx.ExpiryAt(clock, at))
		core.Notify(tx, core.GenericEvents, "expiremember", key)
		return resp.Int(1)
	}
	class, event := core.RemovalEvent(tx.Type(key))
	if c.Remove(m); class == core.HashEvents {
		core.NotifyFields(tx, event, key, m)
	} else {
		core.Notify(tx, class, event, key)
	}
	if c.Len() == 0 {
		core.Notify(tx, core.GenericEvents, "del", key)
	}
	return resp.Int(1)
}

// memberTimeLeft is what TTL returns of a member: -1 if it has no deadline, -2 if it
// is not there.
func memberTimeLeft(tx *store.Tx, key, m string, unit int64) resp.Reply {
	c, refusal := memberAt(tx, key, m, false)
	switch {
	case refusal.IsError():
		return refusal
	case c == nil:
		return resp.Int(-2)
	}
	return resp.Int(handler.TimeLeft(tx.WallTime(c.MemberExpiry(m)), tx.Now(), unit))
}

// persistMember takes a member's deadline away.
func persistMember(tx *store.Tx, key, m string) resp.Reply {
	c, refusal := memberAt(tx, key, m, true)
	if refusal.IsError() || c == nil || c.MemberExpiry(m).At == 0 {
		return handler.ErrorOrZero(refusal)
	}
	c.SetMemberExpiry(m, store.Expiry{})
	core.Notify(tx, core.GenericEvents, "persist", key)
	return resp.Int(1)
}
