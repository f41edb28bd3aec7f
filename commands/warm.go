package commands

import (
	"strings"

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

// lookAhead does the same for the next commands of an entry, on the database of the first.
func (e *Engine) lookAhead(cmds []core.Command) {
	if len(cmds) < 2 {
		return
	}
	var keys [WarmAtOnce]string
	n, on := 0, 0
	for _, c := range cmds[:min(len(cmds), WarmAtOnce)] {
		if at := likelyKey(c.Args); at < len(c.Args) && (n == 0 || c.DB == on) {
			keys[n], on = c.Args[at], c.DB
			n++
		}
	}
	e.store.Warm(on, keys[:n])
}

// likelyKey guesses the position of a command's first key. A wrong guess only wastes a lookup.
func likelyKey(args []string) int {
	switch {
	case len(args) == 0 || strings.HasPrefix(args[0], "coordd."):
		return len(args)
	case core.IsScriptCommand(args[0]):
		return 3
	}
	return 1
}
