package memory

// Refresh compares the limit with the result of the last GC now, rather than at the next
// periodic check. It forces no GC.
func (l *Limiter) Refresh() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if h := l.read(); l.limit > 0 && h.all > l.limit && h.live > l.limit && !l.evicting() {
		l.setFull(true, h)
	}
}
