package evict

import (
	"strconv"

	"coordd/commands"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

// The internal command "coordd.evict round allkeys|volatile (db key)..." deletes the keys that
// are still evictable, and returns their number. Several replicas may propose victims for the
// same excess, so only the first command of a round takes effect.
const (
	scopeAll      = "allkeys"
	scopeVolatile = "volatile"
	roundKey      = "eviction round" // in store.System
)

// Groups returns the internal commands of this package. table returns the table that they
// become part of.
func Groups(table func() *commands.Table, source ScriptSource) []commands.Group {
	const flags = commands.Write | commands.Internal | commands.SinceV2
	const read = commands.Read | commands.Internal | commands.SinceV2
	return []commands.Group{{Name: "eviction", Specs: []commands.Spec{
		{Name: logcmd.Evict, Arity: -5, Flags: flags, Since: "coordd", Summary: "Evicts keys.", Data: applyEviction},
		{
			Name: commands.NoTouchName, Arity: -2, Flags: flags, Since: "coordd", Summary: "Runs a command under CLIENT NO-TOUCH.",
			Data: func(tx *store.Tx, args []string) resp.Reply {
				defer tx.SetNoTouch(tx.SetNoTouch(true))
				return table().Run(tx, args[1:])
			},
		},
		{
			Name: commands.UsageName, Arity: -4, Flags: flags, Since: "coordd", Summary: "Runs a command with its proposer's key usage.",
			Data: func(tx *store.Tx, args []string) resp.Reply { return runWithUsage(table(), tx, args) },
		},
		{Name: logcmd.UsageOf, Arity: -3, Flags: read, Since: "coordd", Summary: "Returns the usage of keys.", Data: usageOf},
		{Name: logcmd.AsksUsage, Arity: 3, Flags: read, Since: "coordd", Summary: "Reports whether a script may ask for key usage.", Data: source.asks},
	}}}
}

// applyEviction checks each key again, since it may have become a lock, a queue, a pool
// or persistent after it was chosen.
func applyEviction(tx *store.Tx, args []string) resp.Reply {
	round := roundOf(tx)
	if args[1] != strconv.FormatUint(round, 10) {
		return resp.Int(0)
	}
	tx.On(store.System).Set(roundKey, strconv.FormatUint(round+1, 10))
	var evicted int64
	for _, k := range parseKeys(args[3:]) {
		db := tx.On(k.DB)
		if commands.QueueInUse(db, k.Key) && db.Type(k.Key) == store.ListType {
			continue
		}
		if db.Evict(k.Key, args[2] == scopeVolatile) {
			commands.Notify(db, commands.EvictedEvents, "evicted", k.Key)
			evicted++
		}
	}
	return resp.Int(evicted)
}

func roundOf(tx *store.Tx) uint64 {
	text, _, _ := tx.On(store.System).Get(roundKey)
	round, _ := strconv.ParseUint(text, 10, 64) // 0 if absent
	return round
}

// parseKeys reads pairs of database and key, and skips malformed ones.
func parseKeys(args []string) (keys []store.DBKey) {
	for ; len(args) > 1; args = args[2:] {
		if db, err := strconv.Atoi(args[0]); err == nil && db >= 0 && db < commands.Databases {
			keys = append(keys, store.DBKey{DB: db, Key: args[1]})
		}
	}
	return keys
}

// encodeEviction returns the log command for a group's victims, or nil if it has none. It
// leaves out the last ones if the keys are very long.
func encodeEviction(victims []candidate, g *group, round uint64, volatileOnly bool) []byte {
	scope := scopeAll
	if volatileOnly {
		scope = scopeVolatile
	}
	var keys []string
	room := 1 << 20
	for _, v := range victims {
		if v.group == g && room >= 0 {
			keys = append(keys, strconv.Itoa(v.db), v.Key)
			room -= len(v.Key)
		}
	}
	if keys == nil {
		return nil
	}
	return commands.EncodeCommand(nil, 0, append([]string{logcmd.Evict, strconv.FormatUint(round, 10), scope}, keys...))
}
