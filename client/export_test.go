package client

import "context"

// HasStandby reports whether the nodes of a Sentinel or Cluster client are known.
func HasStandby(db Doer) bool {
	addrs, _ := standbyOf(db).nodes()
	return len(addrs) > 0
}

// StandbyOf connects the standby of such a client.
func StandbyOf(ctx context.Context, db Doer) (*Client, error) { return standbyOf(db).connect(ctx) }

// ClonesKeepHooks depends on the version of go-redis.
var ClonesKeepHooks = clonesKeepHooks

// WaitForRequests returns when no LOCK request of l is in flight.
func (l *Lock) WaitForRequests() { l.lease.attempts.Wait() }
