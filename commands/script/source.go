package script

import (
	"strings"

	"coordd/store"
)

// Source returns the source of a stored script by its digest or, if function is set, that
// of the library that defines a function.
func Source(tx *store.Tx, name string, function bool) (source string, ok bool) {
	system := tx.On(store.System)
	if !function {
		return known(system, strings.ToLower(name))
	}
	f, ok := functionOf(system, name)
	if !ok {
		return "", false
	}
	return field(system, functionsKey, f.library)
}
