// Package block is the replicated state of blocked clients: their wait queues, and the replies that
// are kept for them. Package frontend/block has the node's side, and follows one BLPOP through both.
//
// Start with requests.go, which has the log commands and their replies, and handlers.go. The records are in
// waiter.go and queue.go, and serving is in serve.go, escrow.go and undo.go. See undo_state.go for keys that are
// removed meanwhile, once.go for ONCE, move.go for slot moves, and serve_v1.go for feature version 1.
//
// Commands that cannot get the same data, such as BLPOP and BZPOPMIN, wait in different queues of a key: their
// classes. So if the first client of a queue gets nothing, neither would the others.
//
// The escrows of a key are delivered in order. If a client has disconnected, its command and all undelivered
// ones that depend on it are reverted, newest first, and the remaining waiters run again. So elements keep
// their order, and a chain of BLMOVEs unwinds.
//
// LOCK needs no escrow (commands.Turns), because a lock that goes to a disconnected client expires. The first
// waiter is served within the entry in which its attempt succeeds, then the next, up to one that fails. The
// command decides a new waiter's place, and may refuse it.
//
// XREAD takes nothing, so it has a record only if its node lacks a replica or it has moved (read_queue.go).
package block
