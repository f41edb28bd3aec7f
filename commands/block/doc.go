// Package block carries out the commands that wait (BLPOP ... XREAD BLOCK): first
// come, first served over all nodes, nothing taken for a client that has gone,
// nothing lost when a leader or a node is.
//
// Reading order: waiter.go and queue.go (the replicated state), serve.go, escrow.go
// and undo.go (who gets what), rows.go (the words of the log), then the side of the node:
// block.go and clients.go (a client that waits), tell.go (what a node tells the log),
// outlet.go (what the log tells a node), read.go (waiting without a queue).
//
// # The queue is in the log
//
// The first attempt rides the log as coordd.wait. If there is nothing, or
// somebody has come earlier for what there is, the client gets a place in the
// queue of each of its keys, in the hidden database store.Waiting. So order is
// the log's, leaders may change, and no node's memory matters.
//
// A command that can never be served by what serves another (BLPOP and BZPOPMIN,
// readers in two groups of a stream) waits in another queue of the same key: its
// class. So a queue whose first has got nothing has nothing for anybody in it.
//
// # Escrow
//
// After each command, transaction or script that gives a key data (Engine.Wake), the
// commands of its waiters run in order, as in Redis. Their replies go into escrow,
// each with an undo record, and the effect ready asks their nodes whether the clients
// are still connected. A node answers coordd.claim, and the effect served delivers.
//
// The escrows of a key are delivered in order. If a client has gone, its command and
// all undelivered ones that depend on it are reverted, newest first, and the remaining
// waiters run again. So elements keep their order, and a chain of BLMOVEs unwinds.
//
// For feature version 1, see serve_v1.go.
//
// # In turn
//
// LOCK is another case (commands.Turns): what is given to a client that has gone
// comes back by itself, when the lease ends. So nobody is asked: the first in the
// queue is served within the entry in which its attempt succeeds, then the next, and
// nobody behind a first whose attempt fails. The command itself says where in the
// queue a newcomer stands, and may refuse it.
//
// # Going away
//
// A closed connection is coordd.unwait. It reverts the client's command even after
// delivery, so a node hands over no reply once it has decided to send it. If the
// command cannot be reverted, unwait answers what the client was served.
//
// A timeout or CLIENT UNBLOCK is coordd.late.
// It says that there was nothing, which must be true: while
// something is kept for clients before this one, it is not known yet for whom it
// is, and the client goes on waiting until they have answered or were forgotten.
//
// A node that dies leaves its clients in the queue. coordd.forget takes them
// out: the node itself says it at its next start, or a leader says it of a node
// that has been silent. That one may be alive: its clients then enroll
// again, which costs them their places and nothing else.
//
// # Nothing is lost
//
// Proposals are applied exactly once and in order (raftfsm), so a claim or an
// enrollment may meet any failover. Effects are not: a node that installs a
// snapshot skips entries and their effects. So a served reply is kept in the
// state until its node says coordd.heard, and after a snapshot a node compares:
// whom it finds waiting it claims, whose reply it finds it answers, who is
// missing it enrolls again. Enrolling twice is the same as once.
//
// For a client that repeats its command with ONCE, see once.go.
//
// # Not in the queue
//
// XREAD takes nothing, so any number may be served and none has a place: it
// waits on its node, which reads for it after each command that touches one of its
// keys (readers.go). Its start goes through the log (coordd.position) only for "$", or
// when its node proposes a push before its first read has finished. A node without a
// replica enrolls the reader in the log instead (read_queue.go).
//
// # Resharding
//
// A client's record (its place, escrow, kept reply and undo) moves with the slot of its
// first key (move.go). Client numbers are unique within a node, so effects count from any
// group, in any order. Only the group that serves the slot can say that a client has no
// record; a request that reaches another is parked and sent again. A node compares after
// every move, as after a snapshot (compare.go).
//
// # Keys in several groups
//
// Such a client has no place in the log, and loses it when a move separates its keys. Its node
// watches the keys, wakes its clients in their order, and runs the command on one key at a time
// or as a transaction across groups (displaced.go). Nobody is served from a held key (holds.go).
package block
