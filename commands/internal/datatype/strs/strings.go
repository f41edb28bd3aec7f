package strs

import (
	"strings"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/handler"
	"coordd/commands/trait"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/store"
)

var pairedKeys = core.Keys{First: 1, Last: -1, Step: 2}

// Group holds the string commands. MSET and MSETEX are atomic, so they are never split
// across Raft groups, although Redis's command tips allow that.
var Group = core.Group{Name: "string", Specs: []core.Spec{
	{
		Name: "append", Arity: 3, Flags: core.Write | core.DenyOOM | core.Fast, Keys: core.OneKey, KeyMode: core.KeyInsert, Since: "2.0.0", Data: appendString,
		Syntax:  "key value",
		Summary: "Adds a value to the end of a string, creating it if needed.",
	},
	{
		Name: "decr", Arity: 2, Flags: core.Write | core.DenyOOM | core.Fast, Traits: trait.Counter, Keys: core.OneKey, Since: "1.0.0", Data: decr,
		Syntax:  "key",
		Summary: "Subtracts one from an integer.",
	},
	{
		Name: "decrby", Arity: 3, Flags: core.Write | core.DenyOOM | core.Fast, Traits: trait.Counter, Keys: core.OneKey, Since: "1.0.0", Data: decrBy,
		Syntax:  "key decrement",
		Summary: "Subtracts a number from an integer.",
	},
	{
		Name: "delex", Arity: -2, Flags: core.Write | core.Fast, SinceFeature: features.V2, Keys: core.OneKey, KeyMode: core.KeyDelete, KeyModeOf: delexKeyMode, Since: "8.4.0", Data: delEx,
		Syntax:  "key [IFEQ ifeq-value | IFNE ifne-value | IFDEQ ifdeq-digest | IFDNE ifdne-digest]",
		Summary: "Deletes a key, optionally depending on its value or digest.",
	},
	{
		Name: "delifeq", Arity: 3, Flags: core.Write | core.Fast, SinceFeature: features.V2, Keys: core.OneKey, KeyMode: core.KeyRemove, Since: "9.0.0", Data: delIfEq,
		Syntax:  "key value",
		Summary: "Deletes a string if it has the given value.",
	},
	{
		Name: "digest", Arity: 2, Flags: core.Read | core.Fast, SinceFeature: features.V2, Keys: core.OneKey, Since: "8.4.0", Data: digest,
		Syntax:  "key",
		Summary: "Returns the XXH3 hash of a string.",
	},
	{
		Name: "get", Arity: 2, Flags: core.Read | core.Fast, Keys: core.OneKey, Since: "1.0.0", Data: get,
		Syntax:  "key",
		Summary: "Returns the string at a key.",
	},
	{
		Name: "getdel", Arity: 2, Flags: core.Write | core.Fast, Unbounded: core.Always, Keys: core.OneKey, KeyMode: core.KeyPop, Since: "6.2.0", Data: getDel,
		Syntax:  "key",
		Summary: "Returns the string at a key and deletes the key.",
	},
	{
		Name: "getex", Arity: -2, Flags: core.Write | core.Fast, Unbounded: core.Always, Keys: core.OneKey, Since: "6.2.0", Data: getEx,
		Syntax:  "key [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | PERSIST]",
		Summary: "Returns the string at a key and changes its TTL.",
	},
	{
		Name: "getrange", Arity: 4, Flags: core.Read, Keys: core.OneKey, Since: "2.4.0", Data: getRange,
		Syntax:  "key start end",
		Summary: "Returns a part of a string.",
	},
	{
		Name: "getset", Arity: 3, Flags: core.Write | core.DenyOOM | core.Fast, Unbounded: core.Always, Keys: core.OneKey, Since: "1.0.0", Data: getSet,
		Syntax:  "key value",
		Summary: "Sets a string and returns the previous value.",
	},
	{
		Name: "incr", Arity: 2, Flags: core.Write | core.DenyOOM | core.Fast, Traits: trait.Counter, Keys: core.OneKey, Since: "1.0.0", Data: incr,
		Syntax:  "key",
		Summary: "Adds one to an integer.",
	},
	{
		Name: "incrby", Arity: 3, Flags: core.Write | core.DenyOOM | core.Fast, Traits: trait.Counter, Keys: core.OneKey, Since: "1.0.0", Data: incrBy,
		Syntax:  "key increment",
		Summary: "Adds a number to an integer.",
	},
	{
		Name: "incrbyfloat", Arity: 3, Flags: core.Write | core.DenyOOM | core.Fast, Traits: trait.Counter, Keys: core.OneKey, Since: "2.6.0", Data: incrByFloat,
		Syntax:  "key increment",
		Summary: "Adds a number to a floating-point number.",
	},
	{
		Name: "increx", Arity: -2, Flags: core.Write | core.DenyOOM | core.Fast, SinceFeature: features.V2, Keys: core.OneKey, Since: "8.8.0", Data: increx,
		Syntax:  "key [BYFLOAT float | BYINT integer] [SATURATE] [LBOUND lowerbound] [UBOUND upperbound] [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | PERSIST] [ENX]",
		Summary: "Adds to a number within bounds and changes its TTL.",
	},
	{
		Name: "lcs", Arity: -3, Flags: core.Read, Keys: core.TwoKeys, Since: "7.0.0", Data: lcs,
		Syntax:  "key1 key2 [LEN] [IDX] [MINMATCHLEN min-match-len] [WITHMATCHLEN]",
		Summary: "Finds the longest common subsequence of two strings.",
	},
	{
		Name: "mget", Arity: -2, Flags: core.Read | core.Fast | core.MultiShard, Traits: trait.ManyValues, Keys: core.AllKeys, Since: "1.0.0", Data: mget,
		Syntax:  "key [key ...]",
		Summary: "Returns the strings at several keys.",
	},
	{
		Name: "mset", Arity: -3, Flags: core.Write | core.DenyOOM, Traits: trait.CheapWrite, Keys: pairedKeys, KeyMode: core.KeyOverwrite, Since: "1.0.1", Data: mset,
		Syntax:  "key value [key value ...]",
		Summary: "Sets several strings at once.",
	},
	{
		Name: "msetex", Arity: -4, Flags: core.Write | core.DenyOOM | core.Movable, SinceFeature: features.V2, Keys: core.Keys{Find: msetExKeys}, Since: "8.4.0", Data: msetEx,
		KeyLayout: []core.KeySpec{{Flags: core.KeyOverwrite, Index: 1, Counted: true, Step: 2}},
		Syntax:    "numkeys key value [key value ...] [NX | XX] [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | KEEPTTL]",
		Summary:   "Sets several strings at once, with one TTL.",
	},
	{
		Name: "msetnx", Arity: -3, Flags: core.Write | core.DenyOOM, Traits: trait.CheapWrite, Keys: pairedKeys, KeyMode: core.KeyCreate, Since: "1.0.1", Data: msetnx,
		Syntax:  "key value [key value ...]",
		Summary: "Sets several strings at once, if none of the keys exists.",
	},
	{
		Name: "psetex", Arity: 4, Flags: core.Write | core.DenyOOM, Traits: trait.CheapWrite, Keys: core.OneKey, KeyMode: core.KeyOverwrite, Since: "2.6.0", Data: psetEx,
		Syntax:  "key milliseconds value",
		Summary: "Sets a string with a TTL in milliseconds.",
	},
	{
		Name: "set", Arity: -3, Flags: core.Write | core.DenyOOM, Unbounded: core.HasOption(3, "GET"), Traits: trait.CheapWrite, Keys: core.OneKey, KeyMode: core.KeyModify, KeyModeOf: setKeyMode, Since: "1.0.0", Data: set,
		NoOp: handler.NoOpIf(failsCondition, set), MayBeNoOp: core.HasOption(3, "NX", "XX"),
		Syntax:  "key value [NX | XX | IFEQ ifeq-value | IFNE ifne-value | IFDEQ ifdeq-digest | IFDNE ifdne-digest] [GET] [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | KEEPTTL]",
		Summary: "Sets a string, whatever the key held before.",
	},
	{
		Name: "setex", Arity: 4, Flags: core.Write | core.DenyOOM, Traits: trait.CheapWrite, Keys: core.OneKey, KeyMode: core.KeyOverwrite, Since: "2.0.0", Data: setEx,
		Syntax:  "key seconds value",
		Summary: "Sets a string with a TTL in seconds.",
	},
	{
		Name: "setnx", Arity: 3, Flags: core.Write | core.DenyOOM | core.Fast, Keys: core.OneKey, KeyMode: core.KeyCreate, Since: "1.0.0", Data: setNX,
		NoOp:    handler.NoOpIf(handler.KeyExists, setNX),
		Syntax:  "key value",
		Summary: "Sets a string if the key does not exist.",
	},
	{
		Name: "setrange", Arity: 4, Flags: core.Write | core.DenyOOM, Keys: core.OneKey, KeyMode: core.KeyUpdate, Since: "2.2.0", Data: setRange,
		Syntax:  "key offset value",
		Summary: "Overwrites part of a string.",
	},
	{
		Name: "strlen", Arity: 2, Flags: core.Read | core.Fast, Keys: core.OneKey, KeyMode: core.KeyInspect, Since: "2.2.0", Data: strLen,
		Syntax:  "key",
		Summary: "Returns the length of a string.",
	},
	{
		Name: "substr", Arity: 4, Flags: core.Read, Keys: core.OneKey, Since: "1.0.0", Data: getRange,
		Syntax:  "key start end",
		Summary: "Returns a part of a string; the old name of GETRANGE.",
	},
}}

func get(tx *store.Tx, args []string) resp.Reply {
	v, ok, err := tx.Get(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	return handler.BulkOrNull(v, ok)
}

func getDel(tx *store.Tx, args []string) resp.Reply {
	v, ok, err := tx.Get(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	if ok {
		handler.DeleteKey(tx, args[1])
	}
	return handler.BulkOrNull(v, ok)
}

func getSet(tx *store.Tx, args []string) resp.Reply {
	v, ok, err := tx.Get(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	put(tx, args[1], args[2], 0, setOptions{})
	return handler.BulkOrNull(v, ok)
}

// mget replies null for keys of other types.
func mget(tx *store.Tx, args []string) resp.Reply {
	values := make([]resp.Reply, len(args)-1)
	for i, key := range args[1:] {
		v, ok, err := tx.Get(key)
		values[i] = handler.BulkOrNull(v, ok && err == nil)
	}
	return resp.Array(values...)
}

func mset(tx *store.Tx, args []string) resp.Reply {
	if len(args)%2 == 0 {
		return errs.Arity("mset")
	}
	for i := 1; i < len(args); i += 2 {
		if tx.Type(args[i]) == store.LockType {
			return errs.WrongType
		}
	}
	setPairs(tx, args)
	return resp.OK
}

func msetnx(tx *store.Tx, args []string) resp.Reply {
	if len(args)%2 == 0 {
		return errs.Arity("msetnx")
	}
	for i := 1; i < len(args); i += 2 {
		if tx.Type(args[i]) != store.NoneType {
			return resp.Int(0)
		}
	}
	setPairs(tx, args)
	return resp.Int(1)
}

func setPairs(tx *store.Tx, args []string) {
	for i := 1; i < len(args); i += 2 {
		put(tx, args[i], args[i+1], 0, setOptions{})
	}
}

func setKeyMode(args []string) string {
	for _, option := range args[min(3, len(args)):] {
		if strings.EqualFold(option, "get") {
			return core.KeyModify
		}
	}
	return core.KeyOverwrite
}

func delexKeyMode(args []string) string {
	if len(args) == 2 {
		return core.KeyRemove
	}
	return core.KeyDelete
}
