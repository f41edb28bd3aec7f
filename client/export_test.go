package client

// WaitForRequests returns when no LOCK request of l is in flight.
func (l *Lock) WaitForRequests() { l.lease.attempts.Wait() }
