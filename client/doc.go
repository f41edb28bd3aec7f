// Package client connects to a coordd cluster, and provides locks, elections, leases, watches,
// server pools, HTTP load balancing and queues on it. It is one of the three packages meant for
// users, with [coordd/server] and [coordd/server/servertest].
//
//	db, err := client.Dial(ctx, []string{"a:6379", "b:6379", "c:6379"}, client.DialConfig{})
//	if err != nil {
//		return err
//	}
//	defer db.Close()
//	lock, err := client.Acquire(ctx, db, "nightly-report", client.LockConfig{})
//	if err != nil {
//		return err
//	}
//	defer lock.Unlock()
//	return report(lock.Context(ctx))
//
// A [Client] is a go-redis client that outlives the failure of a node and applies each write once.
// [DialLocal] returns one for a node that is embedded in the same process.
//
// A Lock, a Lease, a leadership term and a reserved Item are renewed automatically.
// Each is reported as lost before the server expires it: once 90% of its TTL has
// passed, on the local monotonic clock, since the last confirmed renewal was sent.
// A process that loses its connection therefore stops in time. A client cannot detect
// that it is suspended until it resumes, or that a server's clock jumped forward.
// Lock.Fence covers both cases: the server rejects a write with a stale token.
//
// The limit on one client's waiting calls of Acquire and Campaign is a quarter of its PoolSize,
// and at least 8. That many keep their position in the server's queue, on one or two connections
// each. Further ones poll, and also take turns in that queue, 16 at a time, so none starves. Each
// call of Queue.Work, watch and PoolView occupies one connection of the pool.
//
// A busy queue worker acknowledges a job and reserves the next in one round trip to the queue's
// leader, and jobs that end together share that request. It never reserves more jobs than it has
// free handlers, and idle workers take turns at a burst of jobs.
//
// # Other go-redis clients
//
// Any go-redis client can be used instead of a Client, with its default retry options.
// Blocking requests wait for less than its ReadTimeout and are then sent again. Renewals
// use the connections that it keeps for pipelines.
//
// A renewal that gets no connection within 50 ms uses an extra one, as does a lock waiter while
// half of the pool is in use. These have the client's options but not its hooks, and are closed
// a second after their last use. A wrapper around a go-redis client gets no extra connections,
// and no limit on waiters.
//
// When a reply is lost, Lock.Fence, Lease.Do, Queue.Push, Pool.Pick and Pool.PickLeast
// are not sent again and return ErrUnknownOutcome. Queue.Work reports a lost reservation
// reply to OnError; that item returns after its lease, which counts as a crash. All other
// operations are safe to repeat and are retried.
//
// All types are safe for concurrent use.
package client
