// Package evict is the replicated side of maxmemory: it deletes the keys that a node has chosen, and gives
// commands the key usage that their proposer saw. Package frontend/evict chooses the keys.
package evict

import (
	"strconv"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/internal/features"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

const (
	scopeAll      = "allkeys"
	scopeVolatile = "volatile"
	roundKey      = "eviction round" // in store.System
)

// Commands returns the log commands of eviction. table returns the table that they become part of.
func Commands(table func() *commands.Table, source ScriptSource) core.Group {
	const write = core.Write | core.Internal
	const read = core.Read | core.Internal
	return core.Group{Name: "eviction", Specs: []core.Spec{
		{Name: logcmd.Evict, Arity: -5, Flags: write, SinceFeature: features.V2, Since: "coordd", Summary: "Evicts keys.", Data: evict},
		{
			Name: logcmd.NoTouch, Arity: -2, Flags: write, SinceFeature: features.V2, Since: "coordd", Summary: "Runs a command under CLIENT NO-TOUCH.",
			Data: func(tx *store.Tx, args []string) resp.Reply {
				before := tx.SetNoTouch(true)
				defer tx.SetNoTouch(before)
				return table().Run(tx, args[1:])
			},
		},
		{
			Name: logcmd.Usage, Arity: -4, Flags: write, SinceFeature: features.V2, Since: "coordd", Summary: "Runs a command with its proposer's key usage.",
			Data: func(tx *store.Tx, args []string) resp.Reply { return runWithUsage(table(), tx, args) },
		},
		{Name: logcmd.UsageOf, Arity: -3, Flags: read, SinceFeature: features.V2, Since: "coordd", Summary: "Returns the usage of keys.", Data: UsageOf},
		{Name: logcmd.AsksUsage, Arity: 3, Flags: read, SinceFeature: features.V2, Since: "coordd", Summary: "Reports whether a script may ask for key usage.", Data: source.AsksUsage},
	}}
}

// Request deletes those of some keys that are still evictable. Its reply is their number.
type Request struct {
	// Round is the group's Round when the keys were chosen. Several replicas may propose victims for the same
	// excess, so only the first request of a round takes effect.
	Round        uint64
	VolatileOnly bool
	Keys         []store.DBKey
}

// Encode returns the log command.
func (r Request) Encode() []string {
	scope := scopeAll
	if r.VolatileOnly {
		scope = scopeVolatile
	}
	return appendKeys([]string{logcmd.Evict, strconv.FormatUint(r.Round, 10), scope}, r.Keys)
}

func decodeRequest(args []string) (r Request, ok bool) {
	round, err := strconv.ParseUint(args[1], 10, 64)
	return Request{Round: round, VolatileOnly: args[2] == scopeVolatile, Keys: parseKeys(args[3:])}, err == nil
}

// evict checks each key again, since it may have become a lock, a queue, a pool or persistent after it was chosen.
func evict(tx *store.Tx, args []string) resp.Reply {
	if commands.DeferIfStopped(tx, args) {
		return resp.Int(0)
	}
	r, ok := decodeRequest(args)
	if round := Round(tx); !ok || r.Round != round {
		return resp.Int(0)
	}
	tx.On(store.System).Set(roundKey, strconv.FormatUint(r.Round+1, 10))
	var evicted int64
	for _, k := range r.Keys {
		db := tx.On(k.DB)
		if commands.QueueInUse(db, k.Key) && db.Type(k.Key) == store.ListType {
			continue
		}
		if db.Evict(k.Key, r.VolatileOnly) {
			core.Notify(db, core.EvictedEvents, "evicted", k.Key)
			evicted++
		}
	}
	return resp.Int(evicted)
}

// Round returns the number of requests that have taken effect in a group.
func Round(tx *store.Tx) uint64 {
	text, _, _ := tx.On(store.System).Get(roundKey)
	round, _ := strconv.ParseUint(text, 10, 64) // 0 if absent
	return round
}

func appendKeys(args []string, keys []store.DBKey) []string {
	for _, k := range keys {
		args = append(args, strconv.Itoa(k.DB), k.Key)
	}
	return args
}

// parseKeys is the inverse of appendKeys. It skips malformed pairs.
func parseKeys(args []string) (keys []store.DBKey) {
	for ; len(args) > 1; args = args[2:] {
		if db, err := strconv.Atoi(args[0]); err == nil && db >= 0 && db < commands.Databases {
			keys = append(keys, store.DBKey{DB: db, Key: args[1]})
		}
	}
	return keys
}
