package keyspace

import (
	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/handler"
	"coordd/commands/trait"
	"coordd/resp"
	"coordd/store"
)

// ServerGroup holds MEMORY and the commands on whole databases, which run in every
// group.
var ServerGroup = core.Group{Name: "server", Specs: []core.Spec{
	{
		Name: "dbsize", Arity: 1, Flags: core.Read | core.Fast | core.AllShards | core.AggSum, Traits: trait.ListsKeys, Since: "1.0.0", Data: dbSize,
		Summary: "Counts the keys of the database.",
	},
	{
		Name: "flushall", Arity: -1, Flags: core.Write | core.Dangerous | core.AllShards | core.AllSucceeded, Traits: trait.Flushes, Since: "1.0.0", Data: flushAll,
		Syntax:  "[ASYNC | SYNC]",
		Summary: "Deletes all keys of all databases.",
	},
	{
		Name: "flushdb", Arity: -1, Flags: core.Write | core.Dangerous | core.AllShards | core.AllSucceeded, Traits: trait.Flushes, Since: "1.0.0", Data: flushDB,
		Syntax:  "[ASYNC | SYNC]",
		Summary: "Deletes all keys of the database.",
	},
	{
		Name: "memory", Arity: -2, Since: "4.0.0",
		Summary: "Reports memory usage.",
	},
	{
		Name: "memory|usage", Arity: -3, Flags: core.Read, Traits: trait.InspectsKey, Keys: core.SecondKey, KeyMode: core.KeyInspect, Categories: []string{}, Since: "4.0.0", Data: memoryUsage,
		Syntax:  "key [SAMPLES count]",
		Summary: "Estimates the memory of a key in bytes.",
	},
	{
		Name: "swapdb", Arity: 3, Flags: core.Write | core.Fast | core.Dangerous | core.AllShards | core.AllSucceeded, Traits: trait.AddsData | trait.Unscoped, Since: "4.0.0", Data: swapDB,
		Syntax:  "index1 index2",
		Summary: "Exchanges the keys of two databases.",
	},
}}

func dbSize(tx *store.Tx, args []string) resp.Reply {
	if tx.Originals() != nil {
		return dbSizeWithOriginals(tx, args)
	}
	return resp.Int(int64(tx.Len()))
}

func flushDB(tx *store.Tx, args []string) resp.Reply {
	if !flushMode(args) {
		return errs.Syntax
	}
	tx.Flush()
	return resp.OK
}

func flushAll(tx *store.Tx, args []string) resp.Reply {
	if !flushMode(args) {
		return errs.Syntax
	}
	for db := range store.Databases {
		tx.On(db).Flush()
	}
	return resp.OK
}

// flushMode checks the one argument there may be. Both modes are the same
// here: memory goes back when nothing refers to it any more.
func flushMode(args []string) bool {
	switch len(args) {
	case 1:
		return true
	case 2:
		return handler.IsKeyword(args[1], "SYNC") || handler.IsKeyword(args[1], "ASYNC")
	}
	return false
}
