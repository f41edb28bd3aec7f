// Package block runs the commands that wait, such as BLPOP, XREAD BLOCK, LOCK and RESERVE. Clients are served
// in arrival order over all nodes. Nothing is popped for one that has disconnected, and nothing is lost
// with a leader or a node. Package commands/state/block has the replicated state.
//
// # The wait loop
//
// [Blocker.Wait] makes a first attempt, which also resolves XREAD's "$". One loop (wait.go) then owns the
// timeout and the final reply. It sleeps, and asks the client's strategy for an [Outcome]:
//
//	logWait      in the replicated queues of one group             wait_log.go
//	replicaWait  XREAD, on this node's replica                     wait_replica.go
//	acrossWait   on keys that are in several groups, or moving     wait_across.go
//	signalWait   for another package, as in CHANGES                sleep.go
//
// Served and Failed end the wait. Empty continues it, unless it has timed out or was interrupted. Moved
// switches to acrossWait, and from there back to logWait once a group serves all the keys. It also follows
// an XREAD whose reply is too large for apply. Only a first attempt that is Moved returns to the caller.
//
// # A BLPOP
//
// Its node's side is in wait.go, wait_log.go and requests.go. [Blocker.Observe] passes the effects of apply to them.
//
//  1. logWait.start proposes coordd.wait. If there is nothing, or only what an earlier client will get, apply
//     gives the client a record with a place in the queue of each key, in the hidden database store.Waiting.
//  2. After each command, transaction or script that gives a key data, apply runs the commands of its waiters
//     in order, as Redis does. Their replies go into escrow, each with an undo record. The effect ready
//     asks their nodes whether the clients are still connected.
//  3. The node proposes coordd.claim, and the effect served delivers the reply.
//  4. The record keeps the reply until the node acknowledges it with coordd.heard.
//
// A timeout or CLIENT UNBLOCK is coordd.late. A null reply must be true, so while something is in escrow for
// earlier clients, this one goes on waiting until they have claimed it or were removed. Without a quorum
// it fails after two further request timeouts, and its outcome is unknown.
//
// A closed connection is coordd.unwait. It reverts the client's command even after step 3, so a node
// delivers no reply once it has decided to send it. If the command cannot be reverted, unwait returns its reply.
//
// # Failover
//
// The log resends coordd.wait to a new leader, like any write. If it times out, the command fails, and
// coordd.unwait removes any record that it has made.
//
// The record is replicated, so a new leader has it. The node repeats each later request until it commits
// (group.commit), and all are idempotent. Effects can be lost, because a node that installs a snapshot skips
// entries. The node then compares its clients with the records (compare.go): it claims for those that are
// waiting, delivers the replies that it finds, and enrolls the missing ones again (coordd.rejoin).
//
// A node that dies leaves its clients in the queues. coordd.forget removes them, at the node's next start
// or when a leader finds it silent. If it is alive after all, its clients enroll again and lose only their places.
//
// # Slot moves
//
// A record, with its escrow, reply and undo, moves with the slot of its first key. Client numbers
// are unique within a node, so effects count from any group, in any order. Only the group that serves the slot
// can say that a client has no record. A request that reaches another is parked, and sent again
// (Blocker.reroute). A node compares after every move, as after a snapshot.
//
// If a move separates a client's keys, its record ends with commands.WrongGroup, which is Moved. Its node then
// watches the keys, wakes its clients in their order, and runs the command on one key at a time or as a
// transaction across groups. No client is served from a held key.
//
// # XREAD
//
// XREAD takes nothing, so it has a record only if its node lacks a replica or it has moved. Otherwise it uses
// the log only for "$", or when its node proposes a push before its first read has finished (position.go).
package block
