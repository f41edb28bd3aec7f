package client

import "sync"

// registry shares one value among the concurrent users of a key. The zero value is empty.
type registry[K comparable, V any] struct {
	discard func(V) // if set, is called when the last user has released a value

	mu      sync.Mutex // guards entries and their users
	entries map[K]*registryEntry[V]
}

type registryEntry[V any] struct {
	value V
	users int
}

// use returns the key's value, which it creates for the first user. Only the first call of release counts.
func (r *registry[K, V]) use(key K, create func() V) (value V, release func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.entries == nil {
		r.entries = map[K]*registryEntry[V]{}
	}
	entry := r.entries[key]
	if entry == nil {
		entry = &registryEntry[V]{value: create()}
		r.entries[key] = entry
	}
	entry.users++
	return entry.value, sync.OnceFunc(func() {
		last := r.removeUser(key)
		if last && r.discard != nil {
			r.discard(entry.value)
		}
	})
}

func (r *registry[K, V]) removeUser(key K) (last bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.entries[key].users--
	if r.entries[key].users > 0 {
		return false
	}
	delete(r.entries, key)
	return true
}
