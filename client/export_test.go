package client

// HasStandby reports whether the nodes of a Sentinel or Cluster client are known.
func HasStandby(db Doer) bool {
	addrs, _ := standbyOf(db).nodes()
	return len(addrs) > 0
}

// WaitForRequests returns when no LOCK request of l is in flight.
func (l *Lock) WaitForRequests() { l.lease.attempts.Wait() }
