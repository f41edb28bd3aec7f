package commands

// SkipTokens is store.Store.SkipTokens. It bypasses the log, so it is only for the state that
// a new cluster starts from.
func (e *Engine) SkipTokens(last uint64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.store.SkipTokens(last)
	e.storeChanged()
}
