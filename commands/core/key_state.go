package core

import "coordd/store"

// KeyState copies a feature's hidden state into a store.Scratch, and back if a command has changed
// it there. Each tx is on the database of the store.Need.
type KeyState struct {
	// Name identifies the data in the log.
	Name string
	Kind store.NeedKind
	// Export returns "" if there is no state. It must not write.
	Export func(tx *store.Tx, name string) string
	// Import is never called with "".
	Import func(tx *store.Tx, name, data string)
}
