package script

import "coordd/store"

// Stored returns the source of every function library, and how many scripts SCRIPT LOAD has cached.
func Stored(tx *store.Tx) (libraries []string, scripts int) {
	system := tx.On(store.System)
	if all, _ := system.Hash(functionsKey); all != nil {
		all.Each(func(_, source string) bool {
			libraries = append(libraries, source)
			return true
		})
	}
	cached, _ := system.Hash(scriptsKey)
	return libraries, cached.Len()
}
