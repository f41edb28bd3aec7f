// Package storeext has the operations of store.Tx that only coordd may call. An exported method would
// become part of the released API.
package storeext

// Tx is a store.Tx.
type Tx interface {
	// RemoveRanks removes the ranks [from, to) of a sorted set. There must be some.
	RemoveRanks(key string, from, to int)
	// HasValue reports whether digest returns sum for an element of a list, or a value of a hash. It takes
	// constant time, except for the first call on a large collection. digest must always be the same for a key.
	HasValue(key string, sum uint64, digest func(string) uint64) bool
	// MetOverdue reports whether a view has read something that is due but not removed yet, and resets that.
	MetOverdue() bool
	// NextExpiry returns the earliest log time at which something is due, which may have passed, or 0.
	NextExpiry() int64
}

// Handle is embedded in store.Tx.
type Handle struct{ tx Tx }

// NewHandle returns the Handle of tx.
func NewHandle(tx Tx) Handle { return Handle{tx} }

func (h *Handle) extended() Tx { return h.tx }

// Of returns the further operations of a *store.Tx.
func Of(tx interface{ extended() Tx }) Tx { return tx.extended() }
