package sim

import (
	"sync"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/resp"
	"coordd/store"
)

// A StateObserver sees the state of a data group after an internal write has succeeded. It must only read.
type StateObserver func(tx *store.Tx, args []string)

// stateWatch tells a StateObserver of each log entry once, when its first replica applies it.
type stateWatch struct {
	mu       sync.Mutex // guards all below, and is held during the observer's call
	observer StateObserver
	newest   map[int]appliedEntry // by group
}

// appliedEntry is an entry, and the command table of the node that applied it first.
type appliedEntry struct {
	index uint64
	by    *commands.Table
}

// ObserveState sets the cluster's only StateObserver.
func (c *Cluster) ObserveState(observer StateObserver) {
	c.state.mu.Lock()
	defer c.state.mu.Unlock()
	c.state.observer, c.state.newest = observer, map[int]appliedEntry{}
}

// attach wraps the internal writes of a node that is starting.
func (w *stateWatch) attach(table *commands.Table) {
	for _, spec := range table.Internal() {
		handler := spec.Data
		if handler == nil || spec.Flags&core.Write == 0 {
			continue
		}
		spec.Data = func(tx *store.Tx, args []string) resp.Reply {
			reply := handler(tx, args)
			if !reply.IsError() && tx.IsWriter() && !tx.IsScratch() {
				w.applied(table, tx, args)
			}
			return reply
		}
	}
}

func (w *stateWatch) applied(by *commands.Table, tx *store.Tx, args []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	group, entry := tx.Slots().Group(), appliedEntry{tx.Index(), by}
	isFirst := entry.index > w.newest[group].index || entry == w.newest[group]
	if w.observer != nil && isFirst {
		w.newest[group] = entry
		w.observer(tx, args)
	}
}
