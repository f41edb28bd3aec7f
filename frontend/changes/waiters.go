package changes

import (
	"sync"
	"sync/atomic"

	"coordd/commands"
	changesstate "coordd/commands/state/changes"
	"coordd/internal/wait"
)

// waiter is a blocked CHANGES.
type waiter struct {
	news   wait.Signal
	groups atomic.Uint64 // a core.GroupSet: those with new records
	unsure atomic.Bool   // any group may have some, even one whose replica does not show them yet
}

func (w *waiter) doubt() {
	w.unsure.Store(true)
	w.news.Notify()
}

// waiters are a node's blocked clients, by watch.
type waiters struct {
	mu      sync.Mutex // guards byWatch
	byWatch map[string]map[*waiter]struct{}
}

func (ws *waiters) add(name string) *waiter {
	w := &waiter{news: wait.NewSignal()}
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if ws.byWatch[name] == nil {
		ws.byWatch[name] = map[*waiter]struct{}{}
	}
	ws.byWatch[name][w] = struct{}{}
	return w
}

func (ws *waiters) remove(name string, w *waiter) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if delete(ws.byWatch[name], w); len(ws.byWatch[name]) == 0 {
		delete(ws.byWatch, name)
	}
}

// Effects takes the effects of every group, and wakes the clients whose watches have changed.
func (s *Service) Effects(group int, e *commands.Effects) {
	ws := &s.waiters
	if len(e.Emitted) == 0 && !e.Restored {
		return
	}
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if e.Restored {
		for _, all := range ws.byWatch {
			for w := range all {
				w.doubt()
			}
		}
	}
	var last changesstate.Changed
	for _, effect := range e.Emitted {
		c, ok := effect.(changesstate.Changed)
		if !ok || c.Equal(last) {
			continue
		}
		last = c
		for _, name := range c.Watches() {
			for w := range ws.byWatch[name] {
				if w.groups.Or(1<<group) == 0 {
					w.news.Notify()
				}
			}
		}
	}
}
