package evict

import (
	"coordd/commands"
	"coordd/resp"
	"coordd/store"
)

// The internal command "coordd.evict allkeys|volatile key..." deletes the keys that are
// still evictable, and returns their number.
const (
	evictName     = "coordd.evict"
	scopeAll      = "allkeys"
	scopeVolatile = "volatile"
)

// Groups returns the internal commands of this package. table returns the table that they
// become part of.
func Groups(table func() *commands.Table) []commands.Group {
	const flags = commands.Write | commands.Internal | commands.SinceV2
	return []commands.Group{{Name: "eviction", Specs: []commands.Spec{
		{Name: evictName, Arity: -3, Flags: flags, Since: "coordd", Summary: "Evicts keys.", Data: applyEviction},
		{
			Name: noTouchName, Arity: -2, Flags: flags, Since: "coordd", Summary: "Runs a command under CLIENT NO-TOUCH.",
			Data: func(tx *store.Tx, args []string) resp.Reply {
				defer tx.SetNoTouch(tx.SetNoTouch(true))
				return table().Run(tx, args[1:])
			},
		},
		{
			Name: usageName, Arity: -4, Flags: flags, Since: "coordd", Summary: "Runs a command with its proposer's key usage.",
			Data: func(tx *store.Tx, args []string) resp.Reply { return runWithUsage(table(), tx, args) },
		},
	}}}
}

// applyEviction checks each key again, since it may have become a lock, a queue, a pool
// or persistent after the leader chose it.
func applyEviction(tx *store.Tx, args []string) resp.Reply {
	var evicted int64
	for _, key := range args[2:] {
		if commands.QueueInUse(tx, key) && tx.Type(key) == store.ListType {
			continue
		}
		if tx.Evict(key, args[1] == scopeVolatile) {
			commands.Notify(tx, commands.EvictedEvents, "evicted", key)
			evicted++
		}
	}
	return resp.Int(evicted)
}

// encodeEvictions returns the log commands for each group. It leaves out the last victims
// if the keys are very long.
func encodeEvictions(victims []candidate, groups int, volatileOnly bool) [][][]byte {
	scope := scopeAll
	if volatileOnly {
		scope = scopeVolatile
	}
	keys, room := map[keyspace][]string{}, 1<<20
	for _, v := range victims {
		keys[v.keyspace] = append(keys[v.keyspace], v.Key)
		if room -= len(v.Key); room < 0 {
			break
		}
	}
	cmds := make([][][]byte, groups)
	for space, names := range keys {
		cmd := commands.EncodeCommand(nil, space.db, append([]string{evictName, scope}, names...))
		cmds[space.group] = append(cmds[space.group], cmd)
	}
	return cmds
}
