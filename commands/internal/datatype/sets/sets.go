package sets

import (
	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/glob"
	"coordd/commands/internal/handler"
	"coordd/commands/trait"
	"coordd/resp"
	"coordd/store"
)

// Group holds the commands on sets.
var Group = core.Group{Name: "set", Specs: []core.Spec{
	{
		Name: "sadd", Arity: -3, Flags: core.Write | core.DenyOOM | core.Fast, Keys: core.OneKey, KeyMode: core.KeyInsert, Since: "1.0.0", Data: sadd,
		NoOp:    addsNothing,
		Syntax:  "key member [member ...]",
		Summary: "Adds members to a set, creating it if needed.",
	},
	{
		Name: "scard", Arity: 2, Flags: core.Read | core.Fast, Keys: core.OneKey, KeyMode: core.KeyInspect, Since: "1.0.0", Data: handler.WithValue((*store.Tx).SetOf, scard),
		Syntax:  "key",
		Summary: "Returns the number of members of a set.",
	},
	{
		Name: "sdiff", Arity: -2, Flags: core.Read | core.NonDeterministicOrder, Traits: trait.Streaming, Keys: core.AllKeys, Since: "1.0.0", Data: sdiff,
		Syntax:  "key [key ...]",
		Summary: "Returns the difference between a set and other sets.",
	},
	{
		Name: "sdiffstore", Arity: -3, Flags: core.Write | core.DenyOOM, Traits: trait.Streaming, Keys: core.AllKeys, Since: "1.0.0", Data: sdiffStore,
		KeyLayout: []core.KeySpec{core.KeyAt(1, core.KeyOverwrite), core.KeysFrom(2, core.KeyRead)},
		Syntax:    "destination key [key ...]",
		Summary:   "Stores the difference between a set and other sets.",
	},
	{
		Name: "sinter", Arity: -2, Flags: core.Read | core.NonDeterministicOrder, Traits: trait.Streaming, Keys: core.AllKeys, Since: "1.0.0", Data: sinter,
		Syntax:  "key [key ...]",
		Summary: "Returns the intersection of sets.",
	},
	{
		Name: "sintercard", Arity: -3, Flags: core.Read | core.Movable, Traits: trait.Streaming, Keys: core.Keys{Find: handler.CountedKeys(1)}, Since: "7.0.0", Data: sinterCard,
		KeyLayout: []core.KeySpec{core.KeyCountAt(1, core.KeyRead)},
		Syntax:    "numkeys key [key ...] [LIMIT limit]",
		Summary:   "Counts the members in the intersection of sets.",
	},
	{
		Name: "sinterstore", Arity: -3, Flags: core.Write | core.DenyOOM, Traits: trait.Streaming, Keys: core.AllKeys, Since: "1.0.0", Data: sinterStore,
		KeyLayout: []core.KeySpec{core.KeyAt(1, core.KeyOverwrite), core.KeysFrom(2, core.KeyRead)},
		Syntax:    "destination key [key ...]",
		Summary:   "Stores the intersection of sets.",
	},
	{
		Name: "sismember", Arity: 3, Flags: core.Read | core.Fast, Keys: core.OneKey, KeyMode: core.KeyInspect, Since: "1.0.0", Data: handler.WithValue((*store.Tx).SetOf, sisMember),
		Syntax:  "key member",
		Summary: "Checks whether a set has a member.",
	},
	{
		Name: "smembers", Arity: 2, Flags: core.Read | core.NonDeterministicOrder, Traits: trait.Streaming, Keys: core.OneKey, Since: "1.0.0", Data: smembers,
		Syntax:  "key",
		Summary: "Returns all members of a set.",
	},
	{
		Name: "smismember", Arity: -3, Flags: core.Read | core.Fast, Keys: core.OneKey, Since: "6.2.0", Data: handler.WithValue((*store.Tx).SetOf, smisMember),
		Syntax:  "key member [member ...]",
		Summary: "Checks whether each of several members is in a set.",
	},
	{
		Name: "smove", Arity: 4, Flags: core.Write | core.Fast, Keys: core.TwoKeys, Since: "1.0.0", Data: smove,
		KeyLayout: []core.KeySpec{core.KeyAt(1, core.KeyPop), core.KeyAt(2, core.KeyInsert)},
		Syntax:    "source destination member",
		Summary:   "Moves a member from one set to another.",
	},
	{
		Name: "spop", Arity: -2, Flags: core.Write | core.Fast | core.NonDeterministic, Unbounded: core.LongerThan(2), Traits: trait.Streaming, Keys: core.OneKey, KeyMode: core.KeyPop, Since: "1.0.0", Data: spop,
		NoOp:    handler.NoOpIf(handler.KeyIsAbsent, spop),
		Syntax:  "key [count]",
		Summary: "Pops random members from a set.",
	},
	{
		Name: "srandmember", Arity: -2, Flags: core.Read | core.NonDeterministic, Traits: trait.Streaming, Keys: core.OneKey, Since: "1.0.0", Data: srandMember,
		Syntax:  "key [count]",
		Summary: "Returns members of a set at random.",
	},
	{
		Name: "srem", Arity: -3, Flags: core.Write | core.Fast, Keys: core.OneKey, KeyMode: core.KeyDelete, Since: "1.0.0", Data: srem,
		Syntax:  "key member [member ...]",
		Summary: "Removes members from a set.",
	},
	{
		Name: "sscan", Arity: -3, Flags: core.Read | core.NonDeterministic, Traits: trait.Streaming, Keys: core.OneKey, Since: "2.8.0", Data: sscan,
		Syntax:  "key cursor [MATCH pattern] [COUNT count]",
		Summary: "Iterates over the members of a set with a cursor.",
	},
	{
		Name: "sunion", Arity: -2, Flags: core.Read | core.NonDeterministicOrder, Traits: trait.Streaming, Keys: core.AllKeys, Since: "1.0.0", Data: sunion,
		Syntax:  "key [key ...]",
		Summary: "Returns the union of sets.",
	},
	{
		Name: "sunionstore", Arity: -3, Flags: core.Write | core.DenyOOM, Traits: trait.Streaming, Keys: core.AllKeys, Since: "1.0.0", Data: sunionStore,
		KeyLayout: []core.KeySpec{core.KeyAt(1, core.KeyOverwrite), core.KeysFrom(2, core.KeyRead)},
		Syntax:    "destination key [key ...]",
		Summary:   "Stores the union of sets.",
	},
}}

func sadd(tx *store.Tx, args []string) resp.Reply {
	s, err := tx.MakeSet(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	added := int64(0)
	for _, m := range args[2:] {
		if s.Add(m) {
			added++
		}
	}
	if added > 0 {
		core.Notify(tx, core.SetEvents, "sadd", args[1])
	}
	return resp.Int(added)
}

// addsNothing is the NoOp of SADD, which also takes a member from its lease.
func addsNothing(tx *store.Tx, args []string) (resp.Reply, bool) {
	s, _ := tx.SetOf(args[1])
	for _, m := range args[2:] {
		if !s.Has(m) || tx.Attachments().LeaseOf(store.Attachment{Kind: store.AttachedMember, DB: tx.DB(), Key: args[1], Name: m}) != "" {
			return resp.Reply{}, false
		}
	}
	return resp.Int(0), true
}

func srem(tx *store.Tx, args []string) resp.Reply {
	if tx.Type(args[1]) == store.NoneType {
		return resp.Int(0)
	}
	s, err := tx.MakeSet(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	removed := int64(0)
	for _, m := range args[2:] {
		if s.Remove(m) {
			removed++
		}
	}
	if removed > 0 {
		core.Notify(tx, core.SetEvents, "srem", args[1])
		core.NotifyIfEmpty(tx, args[1], s.Len())
	}
	return resp.Int(removed)
}

func scard(s *store.Set, _ []string) resp.Reply {
	return resp.Int(int64(s.Len()))
}

func sisMember(s *store.Set, args []string) resp.Reply {
	return handler.OneOrZero(s.Has(args[2]))
}

func smisMember(s *store.Set, args []string) resp.Reply {
	has := make([]resp.Reply, 0, len(args)-2)
	for _, m := range args[2:] {
		has = append(has, handler.OneOrZero(s.Has(m)))
	}
	return resp.Array(has...)
}

func smembers(tx *store.Tx, args []string) resp.Reply {
	s, err := tx.SetOf(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	return allMembers(tx, s, resp.SetKind)
}

// allMembers returns a set as an aggregate of a kind.
func allMembers(tx *store.Tx, s *store.Set, kind resp.Kind) resp.Reply {
	all := handler.NewReply(tx, kind, s.Len())
	s.Each(func(m string) bool {
		all.AddBulk(m)
		return true
	})
	return all.Reply()
}

func smove(tx *store.Tx, args []string) resp.Reply {
	source, destination, m := args[1], args[2], args[3]
	from, err := tx.SetOf(source)
	if err != nil {
		return errs.FromStore(err)
	}
	if from == nil { // the destination may then be of any type
		return resp.Int(0)
	}
	if _, err := tx.SetOf(destination); err != nil {
		return errs.FromStore(err)
	}
	if !from.Has(m) || source == destination {
		return handler.OneOrZero(from.Has(m))
	}
	if core.OutOfHeadroom(tx) && tx.Type(destination) == store.NoneType {
		return errs.OOM
	}
	from, _ = tx.MakeSet(source) // both are sets, or absent
	from.Remove(m)
	core.Notify(tx, core.SetEvents, "srem", source)
	core.NotifyIfEmpty(tx, source, from.Len())
	to, _ := tx.MakeSet(destination)
	if to.Add(m) {
		core.Notify(tx, core.SetEvents, "sadd", destination)
	}
	return resp.Int(1)
}

// sscan checks in Redis's order: cursor, key, options.
func sscan(tx *store.Tx, args []string) resp.Reply {
	if _, ok := handler.ParseCursor(args[2]); !ok {
		return errs.InvalidCursor
	}
	s, err := tx.SetOf(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	if s == nil {
		return handler.ScanReply(0, nil)
	}
	o, refusal := handler.ParseMemberScan(args)
	if refusal.IsError() {
		return refusal
	}
	found := handler.NewReply(tx, resp.ArrayKind, 0)
	pattern := glob.NewMatcher(tx, o.Pattern)
	next := handler.ScanPage(tx, o, s.Scan, func(m string) {
		if pattern.Fits(m) {
			found.AddBulk(m)
		}
	})
	return pattern.Reply(handler.ScanReply(next, found.Reply().Elems))
}
