package dns

import "sync"

// Limits on the queries that wait for a read. One pool cannot use up the total.
const (
	maxWaiting       = 4096
	maxWaitingForKey = 1024
)

// lookups shares reads between queries. A key has one read at a time, which serves the queries
// that arrived before it began. So answers are fresh, and a flood for one name uses one core at most.
type lookups struct {
	read    func(key string) *records // nil if it fails
	running *sync.WaitGroup

	mu      sync.Mutex                  // guards all below
	waiting map[string][]func(*records) // has the keys that are being read
	total   int
}

// add has done called with the result of the key's next read, unless too many are waiting.
func (l *lookups) add(key string, done func(*records)) (added bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	queue, reading := l.waiting[key]
	if l.total >= maxWaiting || len(queue) >= maxWaitingForKey {
		return false
	}
	l.waiting[key] = append(queue, done)
	l.total++
	if !reading {
		l.running.Go(func() { l.serve(key) })
	}
	return true
}

func (l *lookups) serve(key string) {
	for batch := l.next(key, 0); len(batch) > 0; batch = l.next(key, len(batch)) {
		found := l.read(key)
		for _, done := range batch {
			done(found)
		}
	}
}

func (l *lookups) next(key string, served int) []func(*records) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.total -= served
	batch := l.waiting[key]
	if l.waiting[key] = nil; len(batch) == 0 {
		delete(l.waiting, key)
	}
	return batch
}
