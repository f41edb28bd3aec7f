package handler

import (
	"slices"

	"coordd/resp"
	"coordd/store"
)

// NoOpIf returns a core.Spec.NoOp for a handler that opens nothing for writing while a condition holds.
func NoOpIf(holds func(*store.Tx, []string) bool, data func(*store.Tx, []string) resp.Reply) func(*store.Tx, []string) (resp.Reply, bool) {
	return func(tx *store.Tx, args []string) (resp.Reply, bool) {
		if !holds(tx, args) {
			return resp.Reply{}, false
		}
		return data(tx, args), true
	}
}

// KeyExists reports whether the first argument names a key.
func KeyExists(tx *store.Tx, args []string) bool { return tx.Type(args[1]) != store.NoneType }

// KeyIsAbsent is the opposite of KeyExists.
func KeyIsAbsent(tx *store.Tx, args []string) bool { return !KeyExists(tx, args) }

// CountedKeysAreAbsent is KeyIsAbsent for all keys of "numkeys key [key ...]".
func CountedKeysAreAbsent(tx *store.Tx, args []string) bool {
	keys := CountedKeys(1)(args)
	return len(keys) > 0 && !slices.ContainsFunc(keys, func(i int) bool { return tx.Type(args[i]) != store.NoneType })
}
