package commands

import (
	"strings"

	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/internal/features"
	"coordd/internal/logcmd"
	"coordd/internal/varint"
	"coordd/resp"
	"coordd/store"
)

// While a transaction across groups holds a key (store.Holds), other commands on it are refused,
// and their node sends them again after the hold. What apply would do by itself is deferred.

// AllKeys is the HoldName that stands for every key of a group.
const AllKeys = "*"

// renewalGrace is the time (ms) that is left after a hold for a renewal that it has kept out.
const renewalGrace = 1000

func (t *Table) holdsGroup() core.Group {
	return core.Group{Name: "holds", Specs: []core.Spec{{
		Name: logcmd.Grace, Arity: 3, Flags: core.Write | core.Internal, SinceFeature: features.V3, Since: "coordd",
		Summary: "Extends a lease whose renewal has met a held key.",
		Data: func(tx *store.Tx, args []string) resp.Reply {
			tx.HolderDeadlines().Extend(args[1], args[2], renewalGrace)
			return resp.OK
		},
	}}}
}

// RefuseHeld returns the refusal of a command that needs a held key, or the zero Reply.
func RefuseHeld(tx *store.Tx, spec *core.Spec, args []string) resp.Reply {
	switch {
	case !tx.Guarded() || spec.Flags&core.Internal != 0:
		return resp.Reply{}
	case tx.OutOfRoom():
		return HeldAll() // which a script cannot catch
	case tx.IsScratch() && spec.Is(trait.Script): // it needs only the keys of its calls
		return resp.Reply{}
	case tx.ExpiryStop().Active() && tx.IsWriter() && spec.Flags&core.Read != 0: // only a view finds out whether it is overdue
		return core.Held(spec.Name)
	case spec.Flags&core.NotKeys != 0:
		// From feature version 5. A message could otherwise overtake the one of a transaction that has caused it.
		if spec.Is(trait.MayPublish) && tx.FeatureVersion() >= features.V5 && (tx.Holds().Has(args[1]) || tx.KeyspaceHold().Blocks(false)) {
			return core.Held(args[1])
		}
		return resp.Reply{}
	case ReplacesKeyspace(spec) && tx.Holds().Any():
		return HeldAll()
	}
	reading := spec.Flags&core.Read != 0
	for i := range spec.Keys.In(args) {
		if (tx.Use(args[i]) || reading && tx.Holds().Readable(args[i])) && !tx.KeyspaceHold().Blocks(reading) {
			continue
		}
		if tx.FeatureVersion() >= features.V9 && !tx.Holds().Has(args[i]) && onlyRenews(tx, spec, args) {
			continue // past a hold on the whole keyspace
		}
		if spec.Is(trait.Renews) && tx.IsWriter() && tx.Holds().Has(args[1]) && tx.HolderDeadlines().Has(args[1], args[2]) {
			DeferOnce(tx, args[1], []string{logcmd.Grace, args[1], args[2]})
		}
		return core.Held(args[i])
	}
	return resp.Reply{}
}

// onlyRenews reports whether a command gives a holder more time, and so creates and removes no key.
func onlyRenews(tx *store.Tx, spec *core.Spec, args []string) bool {
	if spec.Renewal == nil || spec.Renewal.TTLAt >= len(args) {
		return false
	}
	ttl, _ := core.ParseInt(args[spec.Renewal.TTLAt])
	return ttl > 0 && tx.HolderDeadlines().Has(args[1], args[2])
}

// ReplacesKeyspace reports whether a command writes to all keys, as FLUSHALL and SWAPDB do.
func ReplacesKeyspace(spec *core.Spec) bool {
	return spec.Data != nil && spec.Flags&(core.AllShards|core.Write) == core.AllShards|core.Write && !spec.Is(trait.StoresScript|trait.ReplacesScripts)
}

// Defer runs an internal command, on the database of tx, when the hold on a key ends.
func Defer(tx *store.Tx, key string, args []string) { tx.Holds().Defer(key, deferred(tx, args)) }

// DeferIfStopped is for an internal command that may add or remove keys. It reports whether expiry is stopped, and
// if so runs the command when that ends.
func DeferIfStopped(tx *store.Tx, args []string) bool {
	if tx.ExpiryStop().Active() {
		tx.KeyspaceHold().Defer(deferred(tx, args))
	}
	return tx.ExpiryStop().Active()
}

// DeferOnce is Defer unless the same command is deferred already.
func DeferOnce(tx *store.Tx, key string, args []string) {
	if text := deferred(tx, args); !strings.Contains(tx.Holds().Deferred(key), text) {
		tx.Holds().Defer(key, text)
	}
}

// DeferOnceToKeyspace is DeferOnce for the hold on the whole keyspace.
func DeferOnceToKeyspace(tx *store.Tx, args []string) {
	if text := deferred(tx, args); !strings.Contains(tx.KeyspaceHold().Deferred(), text) {
		tx.KeyspaceHold().Defer(text)
	}
}

func deferred(tx *store.Tx, args []string) string {
	return string(varint.AppendBytes(nil, core.EncodeCommand(nil, tx.DB(), args)))
}

// RunDeferred runs the commands that store.Holds.Remove or KeyspaceHold.End has returned.
func (t *Table) RunDeferred(tx *store.Tx, deferred string) {
	for r := (varint.Reader{Rest: []byte(deferred)}); r.More(); tx.Done() {
		db, args, err := core.DecodeCommand(r.Bytes())
		if err != nil {
			panic("commands: corrupt deferred command: " + err.Error())
		}
		t.Run(tx.On(db), args)
	}
}
