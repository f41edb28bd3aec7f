package core

import (
	"coordd/internal/slots"
	"coordd/store"
)

// SlotState moves a feature's hidden state along with slots. Clients of those slots wait for
// all hooks but Purge, so large state belongs in the keys that store.Mover copies ahead. Each tx is on database 0.
type SlotState struct {
	// Name identifies the data in the log.
	Name string
	// Release, if set, runs once at the source, just before it stops serving the slots.
	Release func(tx *store.Tx, set *slots.Set)
	// Detach, if set, follows the Release of all hooks, and so sees the keys that those changed.
	Detach func(tx *store.Tx, set *slots.Set)
	// Export reads a view of the source between Release and Purge, perhaps more than once.
	Export func(view *store.Tx, set *slots.Set) []string
	// Import runs once at the destination, just after it starts serving the slots.
	Import func(tx *store.Tx, set *slots.Set, data []string)
	// Purge, if set, deletes a bounded part of the state at the source. Its cursor works like
	// that of SCAN.
	Purge func(tx *store.Tx, set *slots.Set, cursor uint64) (next uint64)
}
