package commands

import (
	"coordd/commands/internal/core"
	"coordd/store"
)

// WarmAtOnce is how many commands are looked ahead at a time.
const WarmAtOnce = store.WarmAtOnce

// Warm has the store look ahead for a client's next reads, at most WarmAtOnce: what
// it finds is near the processor when their Views come.
func (e *Engine) Warm(db int, keys []string) {
	e.mu.RLock()
	defer e.mu.RUnlock()
	e.store.Warm(db, keys)
}

// lookAhead does the same for the next commands of an entry, on the database of the
// first. The first argument is taken for the key; where it is none, nothing is lost.
func (e *Engine) lookAhead(cmds [][]byte) {
	if len(cmds) < 2 {
		return
	}
	var keys [WarmAtOnce]string
	n, on := 0, 0
	for _, cmd := range cmds[:min(len(cmds), WarmAtOnce)] {
		if db, key, ok := core.FirstArgument(cmd); ok && (n == 0 || db == on) {
			keys[n], on = key, db
			n++
		}
	}
	e.store.Warm(on, keys[:n])
}
