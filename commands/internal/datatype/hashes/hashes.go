package hashes

import (
	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/handler"
	"coordd/commands/trait"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/store"
)

// Group holds the commands on hashes.
var Group = core.Group{Name: "hash", Specs: []core.Spec{
	{
		Name: "hdel", Arity: -3, Flags: core.Write | core.Fast, Keys: core.OneKey, KeyMode: core.KeyDelete, Since: "2.0.0", Data: hdel,
		Syntax:  "key field [field ...]",
		Summary: "Removes fields from a hash.",
	},
	{
		Name: "hexists", Arity: 3, Flags: core.Read | core.Fast, Keys: core.OneKey, KeyMode: core.KeyInspect, Since: "2.0.0", Data: handler.WithValue((*store.Tx).Hash, hexists),
		Syntax:  "key field",
		Summary: "Checks whether a hash has a field.",
	},
	{
		Name: "hexpire", Arity: -6, Flags: core.Write | core.Fast, SinceFeature: features.V2, Keys: core.OneKey, KeyMode: core.KeyUpdate, Since: "7.4.0", Data: hexpire("EX"),
		Syntax:  "key seconds [NX | XX | GT | LT] FIELDS numfields field [field ...]",
		Summary: "Sets the TTL of fields in seconds.",
	},
	{
		Name: "hexpireat", Arity: -6, Flags: core.Write | core.Fast, SinceFeature: features.V2, Keys: core.OneKey, KeyMode: core.KeyUpdate, Since: "7.4.0", Data: hexpire("EXAT"),
		Syntax:  "key unix-time-seconds [NX | XX | GT | LT] FIELDS numfields field [field ...]",
		Summary: "Sets the expiry of fields as a Unix time in seconds.",
	},
	{
		Name: "hexpiretime", Arity: -5, Flags: core.Read | core.Fast, SinceFeature: features.V2, Keys: core.OneKey, Since: "7.4.0", Data: hexpireTime,
		Syntax:  "key FIELDS numfields field [field ...]",
		Summary: "Returns the expiry of fields as a Unix time in seconds.",
	},
	{
		Name: "hget", Arity: 3, Flags: core.Read | core.Fast, Keys: core.OneKey, Since: "2.0.0", Data: handler.WithValue((*store.Tx).Hash, hget),
		Syntax:  "key field",
		Summary: "Returns the value of a field.",
	},
	{
		Name: "hgetall", Arity: 2, Flags: core.Read | core.NonDeterministicOrder, Traits: trait.Streaming, Keys: core.OneKey, Since: "2.0.0", Data: hgetAll,
		Syntax:  "key",
		Summary: "Returns all fields of a hash with their values.",
	},
	{
		Name: "hgetdel", Arity: -5, Flags: core.Write | core.Fast, SinceFeature: features.V2, Unbounded: core.Always, Keys: core.OneKey, KeyMode: core.KeyPop, Since: "8.0.0", Data: hgetDel,
		Syntax:  "key FIELDS numfields field [field ...]",
		Summary: "Returns the values of fields and removes the fields.",
	},
	{
		Name: "hgetex", Arity: -5, Flags: core.Write | core.Fast, SinceFeature: features.V2, Unbounded: core.Always, Keys: core.OneKey, Since: "8.0.0", Data: hgetEx,
		Syntax:  "key [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | PERSIST] FIELDS numfields field [field ...]",
		Summary: "Returns the values of fields and changes their TTL.",
	},
	{
		Name: "hincrby", Arity: 4, Flags: core.Write | core.DenyOOM | core.Fast, Traits: trait.Counter, Keys: core.OneKey, Since: "2.0.0", Data: hincrBy,
		Syntax:  "key field increment",
		Summary: "Adds a number to the integer in a field.",
	},
	{
		Name: "hincrbyfloat", Arity: 4, Flags: core.Write | core.DenyOOM | core.Fast, Traits: trait.Counter, Keys: core.OneKey, Since: "2.6.0", Data: hincrByFloat,
		Syntax:  "key field increment",
		Summary: "Adds a number to the floating-point number in a field.",
	},
	{
		Name: "hkeys", Arity: 2, Flags: core.Read | core.NonDeterministicOrder, Traits: trait.Streaming, Keys: core.OneKey, Since: "2.0.0", Data: hkeys,
		Syntax:  "key",
		Summary: "Returns the names of all fields of a hash.",
	},
	{
		Name: "hlen", Arity: 2, Flags: core.Read | core.Fast, Keys: core.OneKey, KeyMode: core.KeyInspect, Since: "2.0.0", Data: handler.WithValue((*store.Tx).Hash, hlen),
		Syntax:  "key",
		Summary: "Returns the number of fields of a hash.",
	},
	{
		Name: "hmget", Arity: -3, Flags: core.Read | core.Fast, Traits: trait.ManyValues, Keys: core.OneKey, Since: "2.0.0", Data: handler.WithValue((*store.Tx).Hash, hmget),
		Syntax:  "key field [field ...]",
		Summary: "Returns the values of several fields.",
	},
	{
		Name: "hmset", Arity: -4, Flags: core.Write | core.DenyOOM | core.Fast, Keys: core.OneKey, KeyMode: core.KeyUpdate, Since: "2.0.0", Data: hmset,
		Syntax:  "key field value [field value ...]",
		Summary: "Sets fields of a hash; the old name of HSET.",
	},
	{
		Name: "hpersist", Arity: -5, Flags: core.Write | core.Fast, SinceFeature: features.V2, Keys: core.OneKey, KeyMode: core.KeyUpdate, Since: "7.4.0", Data: hpersist,
		Syntax:  "key FIELDS numfields field [field ...]",
		Summary: "Removes the TTL of fields.",
	},
	{
		Name: "hpexpire", Arity: -6, Flags: core.Write | core.Fast, SinceFeature: features.V2, Keys: core.OneKey, KeyMode: core.KeyUpdate, Since: "7.4.0", Data: hexpire("PX"),
		Syntax:  "key milliseconds [NX | XX | GT | LT] FIELDS numfields field [field ...]",
		Summary: "Sets the TTL of fields in milliseconds.",
	},
	{
		Name: "hpexpireat", Arity: -6, Flags: core.Write | core.Fast, SinceFeature: features.V2, Keys: core.OneKey, KeyMode: core.KeyUpdate, Since: "7.4.0", Data: hexpire("PXAT"),
		Syntax:  "key unix-time-milliseconds [NX | XX | GT | LT] FIELDS numfields field [field ...]",
		Summary: "Sets the expiry of fields as a Unix time in milliseconds.",
	},
	{
		Name: "hpexpiretime", Arity: -5, Flags: core.Read | core.Fast, SinceFeature: features.V2, Keys: core.OneKey, Since: "7.4.0", Data: hpexpireTime,
		Syntax:  "key FIELDS numfields field [field ...]",
		Summary: "Returns the expiry of fields as a Unix time in milliseconds.",
	},
	{
		Name: "hpttl", Arity: -5, Flags: core.Read | core.Fast | core.NonDeterministic, SinceFeature: features.V2, Keys: core.OneKey, Since: "7.4.0", Data: hpttl,
		Syntax:  "key FIELDS numfields field [field ...]",
		Summary: "Returns the TTL of fields in milliseconds.",
	},
	{
		Name: "hrandfield", Arity: -2, Flags: core.Read | core.NonDeterministic, Traits: trait.Streaming, Keys: core.OneKey, Since: "6.2.0", Data: hrandField,
		Syntax:  "key [count [WITHVALUES]]",
		Summary: "Returns fields of a hash at random.",
	},
	{
		Name: "hscan", Arity: -3, Flags: core.Read | core.NonDeterministic, Traits: trait.Streaming, Keys: core.OneKey, Since: "2.8.0", Data: hscan,
		Syntax:  "key cursor [MATCH pattern] [COUNT count] [NOVALUES]",
		Summary: "Iterates over the fields and values of a hash with a cursor.",
	},
	{
		Name: "hset", Arity: -4, Flags: core.Write | core.DenyOOM | core.Fast, Keys: core.OneKey, KeyMode: core.KeyUpdate, Since: "2.0.0", Data: hset,
		Syntax:  "key field value [field value ...]",
		Summary: "Sets fields of a hash, creating it if needed.",
	},
	{
		Name: "hsetex", Arity: -6, Flags: core.Write | core.DenyOOM | core.Fast, SinceFeature: features.V2, Keys: core.OneKey, KeyMode: core.KeyUpdate, Since: "8.0.0", Data: hsetEx,
		Syntax:  "key [NX | XX] [FNX | FXX] [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | KEEPTTL] FIELDS numfields field value [field value ...]",
		Summary: "Sets fields of a hash together with their TTL.",
	},
	{
		Name: "hsetnx", Arity: 4, Flags: core.Write | core.DenyOOM | core.Fast, Keys: core.OneKey, KeyMode: core.KeyInsert, Since: "2.0.0", Data: hsetNX,
		NoOp:    handler.NoOpIf(hasField, hsetNX),
		Syntax:  "key field value",
		Summary: "Sets a field if the hash does not have it.",
	},
	{
		Name: "hstrlen", Arity: 3, Flags: core.Read | core.Fast, Keys: core.OneKey, KeyMode: core.KeyInspect, Since: "3.2.0", Data: handler.WithValue((*store.Tx).Hash, hstrLen),
		Syntax:  "key field",
		Summary: "Returns the length of the value of a field.",
	},
	{
		Name: "httl", Arity: -5, Flags: core.Read | core.Fast | core.NonDeterministic, SinceFeature: features.V2, Keys: core.OneKey, Since: "7.4.0", Data: httl,
		Syntax:  "key FIELDS numfields field [field ...]",
		Summary: "Returns the TTL of fields in seconds.",
	},
	{
		Name: "hvals", Arity: 2, Flags: core.Read | core.NonDeterministicOrder, Traits: trait.Streaming, Keys: core.OneKey, Since: "2.0.0", Data: hvals,
		Syntax:  "key",
		Summary: "Returns the values of all fields of a hash.",
	},
}}

func hset(tx *store.Tx, args []string) resp.Reply { return setFields(tx, args, "hset") }

func hmset(tx *store.Tx, args []string) resp.Reply {
	reply := setFields(tx, args, "hmset")
	if reply.IsError() {
		return reply
	}
	return resp.OK
}

// setFields sets pairs of field and value and returns how many are new.
func setFields(tx *store.Tx, args []string, name string) resp.Reply {
	if len(args)%2 != 0 {
		return errs.Arity(name)
	}
	added, err := tx.SetFields(args[1], args[2:])
	if err != nil {
		return errs.FromStore(err)
	}
	notifySet(tx, args[1], args[2:])
	return resp.Int(int64(added))
}

// notifySet emits the events for pairs of field and value that were set.
func notifySet(tx *store.Tx, key string, pairs []string) {
	var fields []string
	if core.WantsSubkeys(tx) {
		for i := 0; i < len(pairs); i += 2 {
			fields = append(fields, pairs[i])
		}
	}
	core.NotifyFields(tx, "hset", key, fields...)
}

func hsetNX(tx *store.Tx, args []string) resp.Reply {
	h, err := tx.Hash(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	if _, exists := h.Get(args[2]); exists {
		return resp.Int(0)
	}
	h, _ = tx.MakeHash(args[1]) // it is a hash, or absent
	h.Put(args[2], args[3])
	core.NotifyFields(tx, "hset", args[1], args[2])
	return resp.Int(1)
}

func hasField(tx *store.Tx, args []string) bool {
	h, _ := tx.Hash(args[1])
	_, exists := h.Get(args[2])
	return exists
}

func hdel(tx *store.Tx, args []string) resp.Reply {
	if tx.Type(args[1]) == store.NoneType {
		return resp.Int(0)
	}
	h, err := tx.MakeHash(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	e, removed := fieldEditor{tx: tx, key: args[1], hash: h}, int64(0)
	for _, field := range args[2:] {
		if h.Remove(field) {
			e.note("hdel", field)
			removed++
		}
	}
	e.notify()
	return resp.Int(removed)
}

func hget(h *store.Hash, args []string) resp.Reply {
	return handler.BulkOrNull(h.Get(args[2]))
}

func hmget(h *store.Hash, args []string) resp.Reply {
	values := make([]resp.Reply, 0, len(args)-2)
	for _, field := range args[2:] {
		values = append(values, handler.BulkOrNull(h.Get(field)))
	}
	return resp.Array(values...)
}

func hexists(h *store.Hash, args []string) resp.Reply {
	_, exists := h.Get(args[2])
	return handler.OneOrZero(exists)
}

func hlen(h *store.Hash, _ []string) resp.Reply {
	return resp.Int(int64(h.Len()))
}

func hstrLen(h *store.Hash, args []string) resp.Reply {
	v, _ := h.Get(args[2])
	return resp.Int(int64(len(v)))
}
