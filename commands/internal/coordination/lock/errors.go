package lock

import "coordd/resp"

// Error replies. Clients match on these texts, and all nodes must agree on them.
var (
	errLockOwner   = resp.Error("ERR owner must not be empty")
	errLockTTL     = resp.Error("ERR ttl-ms is not a positive integer or out of range")
	errLockWait    = resp.Error("ERR WAIT is not an integer, or negative")
	errLockPermits = resp.Error("ERR PERMITS is not a positive integer or out of range")
	errLockToken   = resp.Error("ERR TOKEN is not a positive integer")
	errLockMode    = resp.Error("ERR SHARED and PERMITS exclude each other: a lock is held in one mode")
)

// errDeadlock reports a wait-for cycle.
func errDeadlock(waits string) resp.Reply {
	return resp.Error("DEADLOCK these would wait for each other: " + waits)
}
