package store

// LastToken is the largest number that NextToken has returned, 0 if none.
func (tx *Tx) LastToken() uint64 { return tx.s.head.tokens }

// SkipTokens makes all further tokens larger than last. Writer only, between entries.
func (s *Store) SkipTokens(last uint64) { s.head.tokens = max(s.head.tokens, last) }
