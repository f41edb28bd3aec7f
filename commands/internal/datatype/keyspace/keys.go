package keyspace

import (
	"coordd/commands/core"
	"coordd/commands/internal/handler"
	"coordd/commands/trait"
	"coordd/resp"
	"coordd/store"
)

// GenericGroup holds the commands on keys of any type.
var GenericGroup = core.Group{Name: "generic", Specs: []core.Spec{
	{
		Name: "copy", Arity: -3, Flags: core.Write | core.DenyOOM, Traits: trait.AddsData | trait.UsesAttachments, Keys: core.TwoKeys, Since: "6.2.0", Data: copyKey,
		KeyLayout: []core.KeySpec{core.KeyAt(1, core.KeyRead), core.KeyAt(2, core.KeyOverwrite)},
		Syntax:    "source destination [DB destination-db] [REPLACE]",
		Summary:   "Copies a key.",
	},
	{
		Name: "del", Arity: -2, Flags: core.Write | core.MultiShard | core.AggSum, Traits: trait.CheapWrite, Keys: core.AllKeys, KeyMode: core.KeyRemove, Since: "1.0.0", Data: del,
		Syntax:  "key [key ...]",
		Summary: "Deletes keys.",
	},
	{
		Name: "dump", Arity: 2, Flags: core.Read | core.NonDeterministic, Keys: core.OneKey, Since: "2.6.0", Data: dump,
		Syntax:  "key",
		Summary: "Serializes a value in Redis's RDB format.",
	},
	{
		Name: "exists", Arity: -2, Flags: core.Read | core.Fast | core.MultiShard | core.AggSum, Keys: core.AllKeys, KeyMode: core.KeyInspect, Since: "1.0.0", Data: exists,
		Syntax:  "key [key ...]",
		Summary: "Counts how many of the keys exist.",
	},
	{
		Name: "expire", Arity: -3, Flags: core.Write | core.Fast, Keys: core.OneKey, KeyMode: core.KeyUpdate, Since: "1.0.0", Data: expire,
		Syntax:  "key seconds [NX | XX | GT | LT]",
		Summary: "Sets a key's TTL in seconds.",
	},
	{
		Name: "expireat", Arity: -3, Flags: core.Write | core.Fast, Keys: core.OneKey, KeyMode: core.KeyUpdate, Since: "1.2.0", Data: expireAtSeconds,
		Syntax:  "key unix-time-seconds [NX | XX | GT | LT]",
		Summary: "Sets a key's expiry as a Unix time in seconds.",
	},
	{
		Name: "expiretime", Arity: 2, Flags: core.Read | core.Fast, Keys: core.OneKey, Since: "7.0.0", Data: expireTime,
		Syntax:  "key",
		Summary: "Returns a key's expiry as a Unix time in seconds.",
	},
	{
		Name: "keys", Arity: 2, Flags: core.Read | core.Dangerous | core.AllShards | core.NonDeterministicOrder, Traits: trait.Streaming | trait.ListsKeys, Since: "1.0.0", Data: listKeys,
		Syntax:  "pattern",
		Summary: "Lists the keys that match a pattern.",
	},
	{
		Name: "move", Arity: 3, Flags: core.Write | core.Fast, Traits: trait.AddsData, Keys: core.OneKey, Since: "1.0.0", Data: limitedWithLeases(moveKey),
		Syntax:  "key db",
		Summary: "Moves a key to another database.",
	},
	{
		Name: "object", Arity: -2, Traits: trait.InspectsKey, Since: "2.2.3",
		Summary: "Inspects how a value is stored.",
	},
	{
		Name: "object|encoding", Arity: 3, Flags: core.Read | core.NonDeterministic, Keys: core.SecondKey, KeyMode: core.KeyInspect, Since: "2.2.3", Data: objectEncoding,
		Syntax:  "key",
		Summary: "Returns the encoding of a value.",
	},
	{
		Name: "object|freq", Arity: 3, Flags: core.Read | core.NonDeterministic, Keys: core.SecondKey, KeyMode: core.KeyInspect, Since: "4.0.0", Data: objectFreq,
		Syntax:  "key",
		Summary: "Returns a key's access frequency under an LFU eviction policy.",
	},
	{
		Name: "object|help", Arity: 2, Flags: core.Read | core.Loading | core.Stale, Since: "6.2.0", Data: objectHelp,
		Summary: "Lists the subcommands.",
	},
	{
		Name: "object|idletime", Arity: 3, Flags: core.Read | core.NonDeterministic, Keys: core.SecondKey, KeyMode: core.KeyInspect, Since: "2.2.3", Data: objectIdleTime,
		Syntax:  "key",
		Summary: "Returns the seconds since a key was last accessed.",
	},
	{
		Name: "object|refcount", Arity: 3, Flags: core.Read | core.NonDeterministic, Keys: core.SecondKey, KeyMode: core.KeyInspect, Since: "2.2.3", Data: objectRefCount,
		Syntax:  "key",
		Summary: "Returns a value's reference count; always 1 in coordd.",
	},
	{
		Name: "persist", Arity: -2, Flags: core.Write | core.Fast, Keys: core.OneKey, KeyMode: core.KeyUpdate, Since: "2.2.0", Data: persist,
		Syntax:  "key [member]",
		Summary: "Removes the TTL of a key or member.",
	},
	{
		Name: "pexpire", Arity: -3, Flags: core.Write | core.Fast, Keys: core.OneKey, KeyMode: core.KeyUpdate, Since: "2.6.0", Data: pexpire,
		Syntax:  "key milliseconds [NX | XX | GT | LT]",
		Summary: "Sets a key's TTL in milliseconds.",
	},
	{
		Name: "pexpireat", Arity: -3, Flags: core.Write | core.Fast, Keys: core.OneKey, KeyMode: core.KeyUpdate, Since: "2.6.0", Data: pexpireAt,
		Syntax:  "key unix-time-milliseconds [NX | XX | GT | LT]",
		Summary: "Sets a key's expiry as a Unix time in milliseconds.",
	},
	{
		Name: "pexpiretime", Arity: 2, Flags: core.Read | core.Fast, Keys: core.OneKey, Since: "7.0.0", Data: pexpireTime,
		Syntax:  "key",
		Summary: "Returns a key's expiry as a Unix time in milliseconds.",
	},
	{
		Name: "pttl", Arity: -2, Flags: core.Read | core.Fast | core.NonDeterministic, Keys: core.OneKey, Since: "2.6.0", Data: pttl,
		Syntax:  "key [member]",
		Summary: "Returns the TTL of a key or member in milliseconds.",
	},
	{
		Name: "randomkey", Arity: 1, Flags: core.Read | core.AllShards | core.NonDeterministic, Traits: trait.RandomKey, Since: "1.0.0", Data: randomKey,
		Summary: "Returns a random key.",
	},
	{
		Name: "rename", Arity: 3, Flags: core.Write, Traits: trait.AddsData, Keys: core.TwoKeys, Since: "1.0.0", Data: rename,
		KeyLayout: []core.KeySpec{core.KeyAt(1, core.KeyPop), core.KeyAt(2, core.KeyOverwrite)},
		Syntax:    "key newkey",
		Summary:   "Renames a key, replacing any key with the new name.",
	},
	{
		Name: "renamenx", Arity: 3, Flags: core.Write | core.Fast, Traits: trait.AddsData, Keys: core.TwoKeys, Since: "1.0.0", Data: limitedWithLeases(renameNX),
		KeyLayout: []core.KeySpec{core.KeyAt(1, core.KeyPop), core.KeyAt(2, core.KeyCreate)},
		Syntax:    "key newkey",
		Summary:   "Renames a key if the new name is free.",
	},
	{
		Name: "restore", Arity: -4, Flags: core.Write | core.DenyOOM | core.Dangerous, Traits: trait.AddsData, Keys: core.OneKey, KeyMode: core.KeyOverwrite, Since: "2.6.0", Data: restore,
		Syntax:  "key ttl serialized-value [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ frequency]",
		Summary: "Creates a key from a DUMP payload.",
	},
	{
		Name: "scan", Arity: -2, Flags: core.Read | core.NonDeterministic, Traits: trait.Streaming | trait.Scan | trait.ListsKeys, Since: "2.8.0", Data: scan,
		Syntax:  "cursor [MATCH pattern] [COUNT count] [TYPE type]",
		Summary: "Iterates over the keys with a cursor.",
	},
	{
		Name: "sort", Arity: -2, Flags: core.Write | core.DenyOOM | core.Dangerous | core.Movable, Traits: trait.AddsData | trait.Patterns, Keys: core.Keys{First: 1, Last: 1, Step: 1, Find: sortKeys}, Categories: []string{"set", "sortedset", "list"}, Since: "1.0.0", Data: sortKey,
		KeyLayout: []core.KeySpec{core.KeyAt(1, core.KeyRead), {Flags: core.KeyRead}, {Flags: core.KeyOverwrite}},
		Syntax:    "key [BY pattern] [LIMIT offset count] [GET pattern [GET pattern ...]] [ASC | DESC] [ALPHA] [STORE destination]",
		Summary:   "Sorts a list, a set or a sorted set, and may store the result.",
	},
	{
		Name: "sort_ro", Arity: -2, Flags: core.Read | core.Dangerous | core.Movable, Traits: trait.Patterns, Keys: core.Keys{First: 1, Last: 1, Step: 1, Find: sortROKeys}, Categories: []string{"set", "sortedset", "list"}, Since: "7.0.0", Data: sortRO,
		KeyLayout: []core.KeySpec{core.KeyAt(1, core.KeyRead), {Flags: core.KeyRead}},
		Syntax:    "key [BY pattern] [LIMIT offset count] [GET pattern [GET pattern ...]] [ASC | DESC] [ALPHA]",
		Summary:   "Sorts a list, a set or a sorted set.",
	},
	{
		Name: "touch", Arity: -2, Flags: core.Read | core.Fast | core.MultiShard | core.AggSum, Keys: core.AllKeys, KeyMode: core.KeyInspect, Since: "3.2.1", Data: exists,
		Syntax:  "key [key ...]",
		Summary: "Marks keys as accessed and counts those that exist.",
	},
	{
		Name: "ttl", Arity: -2, Flags: core.Read | core.Fast | core.NonDeterministic, Keys: core.OneKey, Since: "1.0.0", Data: ttl,
		Syntax:  "key [member]",
		Summary: "Returns the TTL of a key or member in seconds.",
	},
	{
		Name: "type", Arity: 2, Flags: core.Read | core.Fast, Keys: core.OneKey, KeyMode: core.KeyInspect, Since: "1.0.0", Data: keyType,
		Syntax:  "key",
		Summary: "Returns the type of a key.",
	},
	{
		Name: "unlink", Arity: -2, Flags: core.Write | core.Fast | core.MultiShard | core.AggSum, Keys: core.AllKeys, KeyMode: core.KeyRemove, Since: "4.0.0", Data: del,
		Syntax:  "key [key ...]",
		Summary: "Deletes keys.",
	},
}}

func del(tx *store.Tx, args []string) resp.Reply {
	n := int64(0)
	for i, key := range args[1:] {
		tx.WarmAhead(args[1:], i)
		if handler.DeleteKey(tx, key) {
			n++
		}
		tx.ForgetAbsences(key) // so the name is no longer a pool, unless it has drains
	}
	return resp.Int(n)
}

// exists counts a key as often as it is named.
func exists(tx *store.Tx, args []string) resp.Reply {
	n := int64(0)
	for _, key := range args[1:] {
		if tx.Type(key) != store.NoneType {
			n++
		}
	}
	return resp.Int(n)
}

func keyType(tx *store.Tx, args []string) resp.Reply {
	return resp.Simple(tx.Type(args[1]).String())
}

func randomKey(tx *store.Tx, _ []string) resp.Reply {
	key, ok := tx.RandomKey()
	return handler.BulkOrNull(key, ok)
}
