package block

import (
	"strings"
	"sync"
)

// attempts has the latest attempt at each ONCE request among the acrossWaits of this node. One
// at another node may get the result, so each is woken when its request has a reply.
type attempts struct {
	latest sync.Map // commands.LoggedOnce.ID to *watcher
}

// begin wakes the attempt that w supersedes.
func (a *attempts) begin(id string, w *watcher) {
	if earlier, ok := a.latest.Swap(strings.Clone(id), w); ok {
		earlier.(*watcher).changed.Notify()
	}
}

func (a *attempts) end(id string, w *watcher) { a.latest.CompareAndDelete(id, w) }

func (a *attempts) isLatest(id string, w *watcher) bool {
	latest, _ := a.latest.Load(id)
	return latest == w
}

func (a *attempts) wake(id string) {
	if w, ok := a.latest.Load(id); ok {
		w.(*watcher).changed.Notify()
	}
}
