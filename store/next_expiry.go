package store

// NextFieldExpiry returns the wall time (ms) at which the first field of a hash expires,
// or 0 if none does.
func (tx *Tx) NextFieldExpiry(h *Hash) int64 {
	if h == nil || h.notes == nil {
		return 0
	}
	return tx.WallTime(h.notes.firstBelow(&tx.s.head, allClocks).expiry())
}
