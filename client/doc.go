// Package client provides locks, elections, leases, watches, server pools, HTTP load
// balancing and queues on coordd, over a go-redis client that the program supplies.
//
//	lock, err := client.Acquire(ctx, db, "nightly-report", client.LockConfig{})
//	if err != nil {
//		return err
//	}
//	defer lock.Unlock()
//	return report(lock.Context(ctx))
//
// Everything here that holds something for a time (a Lock, a Lease, a leadership,
// a reserved Item) keeps it by itself, and counts it as lost while the server
// still holds it: a tenth of the time before that is over, by this machine's
// monotonic clock, counted from before the request was sent that was last
// answered. So a process whose connection fails stops in time. Two things no
// client can see: that it was stopped as a whole (a signal, a suspended machine)
// until it goes on, and that a server's clock was set forward. Lock.Fence is for
// those: it has the server refuse a write that comes too late.
//
// The connection is any client of go-redis. Its ReadTimeout bounds for how long
// a request waits at the server at a time, and is respected.
//
// The default retry options of go-redis are safe here. When a reply is lost,
// Lock.Fence, Lease.Do, Queue.Push, Pool.Pick and Pool.PickLeast are not sent again
// and return ErrUnknownOutcome. Queue.Work reports a lost reservation reply to
// OnError; that item returns after its lease and has used one try. All other
// operations are safe to repeat and are retried.
//
// An Acquire that waits has a connection or two to itself, unless half of the pool
// is in use: then it waits here and asks now and then, behind those who wait in
// the server. An idle worker of Queue.Work, a watch and a PoolView have one each. So
// where many wait, PoolSize should be more than twice their number.
//
// All types are safe for many goroutines.
package client
