package core

import "sync/atomic"

// WrittenGroups records the groups to which a connection has written, for WAIT. It is safe for concurrent use.
type WrittenGroups struct {
	groups atomic.Uint64 // a GroupSet
	epoch  atomic.Uint64 // the slot map's epoch at the first write
}

// Add records a write under the slot map with that epoch.
func (w *WrittenGroups) Add(groups GroupSet, epoch uint64) {
	known := GroupSet(w.groups.Load())
	if known == 0 {
		w.epoch.Store(epoch)
	}
	if groups&^known != 0 {
		w.groups.Or(uint64(groups))
	}
}

// MayInclude reports whether a group may have the connection's writes. Any group may once slots have moved.
// For a connection without writes, all groups count.
func (w *WrittenGroups) MayInclude(group int, epoch uint64) bool {
	groups := GroupSet(w.groups.Load())
	return groups == 0 || groups.Has(group) || w.epoch.Load() != epoch
}

// Written returns the groups to which the connection has written.
func (c *Client) Written() *WrittenGroups { return &c.written }
