package core

import "coordd/resp"

// Renewal describes a command that restarts a TTL on the lease clock. Its reply is a positive integer if it has.
type Renewal struct {
	// OfLease is set if the command renews a lease, which knows its own TTL. All others have the
	// form "command key member ...", where the member may be the owner of a lock, or a ticket.
	OfLease bool
	// TTLAt is the position of the TTL among the arguments, or 0 with OfLease.
	TTLAt int
	// Unit returns the milliseconds in a unit of that TTL. If it is nil, the TTL is in milliseconds.
	Unit func(args []string) int64
	// Lost reports whether a reply says that there was nothing to renew.
	Lost func(reply resp.Reply) bool
}
