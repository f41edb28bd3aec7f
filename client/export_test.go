package client

// HasStandby reports whether the nodes of a Sentinel client are known.
func HasStandby(db Doer) bool { return len(standbyOf(db).nodes()) > 0 }

// WaitForRequests returns when no LOCK request of l is in flight.
func (l *Lock) WaitForRequests() { l.lease.attempts.Wait() }
