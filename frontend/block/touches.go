package block

import (
	"container/list"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	blockstate "coordd/commands/state/block"
	"coordd/internal/wait"
	"coordd/store"
)

// touches wakes the clients in an acrossWait when their keys change in any group. Of those that pop from a key it
// wakes the one that came first, and the next when that one stops waiting.
type touches struct {
	count atomic.Int64 // of clients

	mu    sync.Mutex                       // guards byKey and the watchers' places
	byKey map[keyRef]map[string]*list.List // of *watcher, by class
}

// watcher is such a client in the queues of its node.
type watcher struct {
	queues  []blockstate.Queue
	changed wait.Signal
	places  []*list.Element // by queue
}

func (t *touches) watch(w *watcher) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.count.Add(1) == 1 {
		t.byKey = map[keyRef]map[string]*list.List{}
	}
	w.places = nil
	for _, q := range w.queues {
		at := keyRef{q.DB, strings.Clone(q.Key)}
		if t.byKey[at] == nil {
			t.byKey[at] = map[string]*list.List{}
		}
		if t.byKey[at][q.Class] == nil {
			t.byKey[at][q.Class] = list.New()
		}
		w.places = append(w.places, t.byKey[at][q.Class].PushBack(w))
	}
}

func (t *touches) stop(w *watcher) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.count.Add(-1)
	for i, q := range w.queues {
		at := keyRef{q.DB, q.Key}
		waiting := t.byKey[at][q.Class]
		wasFirst := waiting.Front() == w.places[i]
		switch waiting.Remove(w.places[i]); {
		case waiting.Len() == 0:
			delete(t.byKey[at], q.Class)
			if len(t.byKey[at]) == 0 {
				delete(t.byKey, at)
			}
		case wasFirst:
			waiting.Front().Value.(*watcher).changed.Notify()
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
		for class, waiting := range t.byKey[keyRef{touch.DB, touch.Key}] {
			notify(waiting, !blockstate.Queue{Class: class}.Pops())
		}
	}
}

func (t *touches) wakeAll() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, classes := range t.byKey {
		for _, waiting := range classes {
			notify(waiting, true)
		}
	}
}

func notify(waiting *list.List, all bool) {
	for e := waiting.Front(); e != nil && (all || e == waiting.Front()); e = e.Next() {
		e.Value.(*watcher).changed.Notify()
	}
}
