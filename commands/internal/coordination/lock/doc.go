// Package lock implements LOCK, UNLOCK and LOCKINFO: leases with fencing tokens,
// FIFO wait queues and deadlock detection.
package lock
