package store

// LastToken is the largest number that NextToken has returned, 0 if none.
func (tx *Tx) LastToken() uint64 { return tx.s.head.tokens }
