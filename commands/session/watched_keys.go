package session

import (
	"sync"

	"coordd/commands"
)

// watchedKeys counts the connections that WATCH each key, for INFO.
type watchedKeys struct {
	mu       sync.Mutex
	watchers map[commands.Watched]int // without versions
}

func (k *watchedKeys) add(key commands.Watched) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.watchers == nil {
		k.watchers = map[commands.Watched]int{}
	}
	k.watchers[key]++
}

func (k *watchedKeys) remove(keys map[commands.Watched]bool) {
	if len(keys) == 0 {
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	for key := range keys {
		if k.watchers[key]--; k.watchers[key] == 0 {
			delete(k.watchers, key)
		}
	}
}

func (k *watchedKeys) len() int {
	k.mu.Lock()
	defer k.mu.Unlock()
	return len(k.watchers)
}
