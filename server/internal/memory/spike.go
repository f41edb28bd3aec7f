package memory

import "time"

// spikeLife is how long the heap may show a large request: it runs for seconds, and the next GC can take as long.
const spikeLife = 15 * time.Second

// NoteSpike records that a request is using much of the memory that nodes have beyond maxmemory.
func (l *Limiter) NoteSpike() { l.spike.Store(new(l.now())) }

// FullWith is Full, unless a recent large request explains the excess and data, in bytes, is well below the
// limit. Other clients' writes are then not refused for it.
func (l *Limiter) FullWith(data int64) bool {
	if !l.Full() {
		return false
	}
	at := l.spike.Load()
	if at == nil || l.now().Sub(*at) > spikeLife {
		return true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return uint64(data) > l.limit/4*3
}
