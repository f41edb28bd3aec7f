package block

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"coordd/internal/wait"
	"coordd/store"
)

// touches wakes displaced clients when their keys change in any group.
type touches struct {
	count atomic.Int64 // of clients

	mu    sync.Mutex // guards byKey
	byKey map[keyRef]map[wait.Signal]bool
}

// watch signals changes to the keys of qs until stop is called.
func (t *touches) watch(qs []queue) (changed wait.Signal, stop func()) {
	changed = wait.NewSignal()
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.count.Add(1) == 1 {
		t.byKey = map[keyRef]map[wait.Signal]bool{}
	}
	for _, q := range qs {
		at := keyRef{q.db, strings.Clone(q.key)}
		if t.byKey[at] == nil {
			t.byKey[at] = map[wait.Signal]bool{}
		}
		t.byKey[at][changed] = true
	}
	return changed, func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.count.Add(-1)
		for _, q := range qs {
			at := keyRef{q.db, q.key}
			if delete(t.byKey[at], changed); len(t.byKey[at]) == 0 {
				delete(t.byKey, at)
			}
		}
	}
}

func (t *touches) wake(touched []store.Touch) {
	if t.count.Load() == 0 {
		return
	}
	if slices.ContainsFunc(touched, func(touch store.Touch) bool { return touch.All }) {
		t.wakeAll()
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, touch := range touched {
		for changed := range t.byKey[keyRef{touch.DB, touch.Key}] {
			changed.Notify()
		}
	}
}

func (t *touches) wakeAll() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, clients := range t.byKey {
		for changed := range clients {
			changed.Notify()
		}
	}
}
