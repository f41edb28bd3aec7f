// Package pubsub is publish and subscribe over all nodes, and the keyspace
// events that travel the same way.
//
// A message is a command of the log like any write: PUBLISH changes nothing, but
// emits a core.Message, which every node finds among the effects of the
// entry and hands to its own subscribers. One channel belongs to one group, as
// a key does, so its messages have one order, the same on all nodes and together
// with the writes of that group, and each node gets each message once.
//
// Package commands/state/pubsub applies PUBLISH and keeps the subscriber counts of all nodes. A node sends
// its counts in batches (registrar.go). A publisher first queues the batch that is
// still being collected, so its message follows earlier changes (order.go).
// SUBSCRIBE is answered when its count is committed, and delivery begins at that
// very entry of the log: what is published after the reply is delivered, what
// was published before is not, not even when a node that restarts goes through
// old entries again. Where no leader can be reached in time, the client is
// subscribed all the same, and counted later. A node that was left behind so far
// that it takes over another's snapshot cannot tell what was published
// meanwhile: it ends the connections of its subscribers, who would take the gap
// for silence.
//
// Patterns are counted in every group, since any channel may match them, and so
// are the channels of keyspace events, which come from the group of the key.
// Some channels are this node's own (Config.Own: the events of Sentinel): they
// need no log, and nobody else publishes there.
//
// The goroutine that applies the log only puts messages into a queue; one
// goroutine for each group hands them out (fanout.go). Pushing to a client never
// waits for it, so the queue is bounded by work alone: when it is full, applying
// waits, as Redis publishes before it goes on.
//
// # Ordering
//
// Five mechanisms order messages. Each backs one promise:
//
//   - On one node, a PUBLISH reaches every SUBSCRIBE that arrived before it, even one that has no reply yet.
//     Package arrival orders the connections, and Hub.Flush queues the registrations first (order.go).
//   - A subscriber gets its confirmation, and then exactly the messages that follow its subscription. Delivery
//     begins at the registration's log entry (registrar.go), and core.Client.Hold keeps it behind the reply.
//   - In a transaction, a PUBLISH counts and reaches an earlier SUBSCRIBE. Hub.Ahead logs that subscription at
//     its position (ahead.go).
//   - The messages of one connection keep their order across groups. It tags a command with its earlier ones
//     (shard.MessageOrder), and each node holds messages back until it has delivered those (sequencer.go,
//     and overtake.go for cycles among transactions).
//   - The messages of a channel keep their order through a slot move, and none is lost or repeated. Its counts
//     move inside the logs (commands/state/pubsub), and each node moves its subscribers between the same two entries (move.go).
//
// Reading order: hub.go, place.go, words.go, changes.go, part.go, registrar.go, fanout.go
// for a node, and ahead.go for SUBSCRIBE in a transaction;
// events.go for keyspace events, misses.go for
// those of reads.
package pubsub
