// Package lock implements LOCK, UNLOCK and LOCKINFO: leases with fencing tokens,
// FIFO wait queues and deadlock detection.
//
// A lock is a collection whose members are the holders and whose member deadlines are their leases. A
// waiter gets it without confirmation, since an abandoned lease expires, so a handoff is one entry. A
// deadlock can only form when an owner joins a wait queue, so detection runs there.
package lock
