package block

import (
	"math"
	"slices"
	"strings"

	"coordd/store"
)

// ForgetAll returns the log commands that drop the blocked clients of all nodes and put the
// elements in escrow back. Delivered results stay taken: they may have been acknowledged.
func ForgetAll(tx *store.Tx) (cmds [][]string) {
	p := places{tx.On(store.Waiting)}
	var waiters []*waiter
	var forgets [][]string
	p.tx.Each(func(key string, _ store.Type) bool {
		if place, ok := strings.CutPrefix(key, waiterPrefix); ok {
			waiters = append(waiters, p.waiting(place))
		} else if origin, ok := strings.CutPrefix(key, originPrefix); ok {
			forgets = append(forgets, Node{origin, math.MaxUint64}.Forget())
		}
		return true
	})
	// Newest first, so that no departure grants a lock to a waiter behind it.
	slices.SortFunc(waiters, func(a, b *waiter) int { return strings.Compare(b.place, a.place) })
	for _, w := range waiters {
		cmds = append(cmds, Node{w.id.Origin, w.id.Start}.Unwait(w.id.Number))
	}
	return append(cmds, forgets...)
}
