// Package session serves one connection: it takes a pipeline from package resp, runs its commands,
// and writes the replies in order.
//
// # The request path
//
// Every command that uses data takes these steps:
//
//  1. Admission (admission.go) looks it up, checks it, and notes the ACL rules that have allowed it.
//  2. It becomes an op in the connection's queue (op.go, queue.go), with its groups (route.go).
//  3. A plan (plan.go) cuts the first ops into segments and picks a runner. It is a pure function of
//     the ops and the layout.
//  4. Each segment passes the checks (checks.go), which return proceed, cut, would block or fail.
//  5. The runner returns how many of its ops it has answered, and why it stopped (outcome.go).
//  6. The replies wait for the pushes that must precede them (effects.go).
//  7. The queue records the outcome. The ops that have not run stay in it.
//
// After a moved slot or a held key, the queue waits (backoff.go) and plans again. After a timeout in any
// step, the commands that have already arrived fail too or end the connection, so that none runs ahead (outage.go).
// The runners are:
//
//	byGroup            one proposal or read in each group      propose.go, read.go
//	orderedReads       the same, for reads in several groups   ordered_reads.go
//	remoteReads        those, if remote replies are large      across.go
//	atomically         one op across groups                    across.go
//	batched, evaluated many ops in one such transaction        across.go
//	scatter            a part in each group, not atomic        scatter.go
//	blocking           an op that may wait for data            block.go
//	changeFeed         CHANGES, which has its own checks       block.go
//
// A read that may be slow goes through the log only between two writes (enclosed.go, sizes.go).
// A write that changes nothing is answered as a confirmed read (noop.go).
//
// An event loop of package resp takes the same steps for many connections at once (batch.go), and
// joins their segments into one proposal or read confirmation per group (joint.go). A segment that
// would make the others wait continues on its connection's goroutine.
//
// Other commands run after the queue is empty, unless they are independent of it (local.go, transaction.go).
// A session reaches the rest of the server through the interfaces of [Node].
//
// # Guarantees
//
// Each command gets one reply, in pipeline order. Commands on one group run in that order. So do those
// on different groups with Coordinator.PipelineOrder; otherwise they run in parallel, and a slot that moves
// counts as a different group.
// The end of the input stops a command that has blocked. Others go on, since the client may still be reading;
// a read ends once resp.Conn.Abandoned holds.
//
// A message does not overtake the reply to its SUBSCRIBE. The pushes that a client's own command
// causes follow its reply, and those that others caused earlier precede it. An invalidation is
// never later than a newer value, and is repeated if it might have overtaken an older one.
package session
