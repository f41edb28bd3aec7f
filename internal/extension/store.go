package extension

// StoreTx extends store.Tx.
type StoreTx interface {
	// RemoveRanks removes the ranks [from, to) of a sorted set. There must be some.
	RemoveRanks(key string, from, to int)
	// HasValue reports whether digest returns sum for an element of a list, or a value of a hash. It takes
	// constant time, except for the first call on a large collection. digest must always be the same for a key.
	HasValue(key string, sum uint64, digest func(string) uint64) bool
	// EachScheduled visits the scheduled members of a hash by their deadlines, until f returns false.
	EachScheduled(key string, f func(member string) bool)
	// Detach ends the attachments of a key to the leases for which from returns true.
	Detach(key string, from func(lease string) bool)
	// MetOverdue reports whether a view has read something that is due but not removed yet, and resets that.
	MetOverdue() bool
	// NextExpiry returns the earliest log time at which something is due, which may have passed, or 0.
	NextExpiry() int64
}
