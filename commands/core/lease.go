package core

import "coordd/store"

// MaxLeaseTTL is the longest TTL of a lease: a century, in milliseconds.
const MaxLeaseTTL = 100 * 366 * 24 * 3600 * 1000

// LastsWithLease reports whether a command was given a TTL of 0 under LEASE DO.
func LastsWithLease(tx *store.Tx, ttl int64) bool { return ttl == MaxLeaseTTL && tx.Lease() != "" }

// HoldExpiry returns the deadline of a lock or reservation that is taken now for ttl ms.
func HoldExpiry(tx *store.Tx, ttl int64) store.Expiry {
	if LastsWithLease(tx, ttl) {
		return store.Expiry{}
	}
	return tx.ExpiryIn(store.LeaseClock, ttl)
}
