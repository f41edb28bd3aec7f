// Package pubsub counts the subscribers of all nodes, and publishes messages. It is the replicated
// half of frontend/pubsub.
//
// A group stores a count for each topic and node, so that PUBLISH can reply how many clients of the whole
// cluster get a message, and PUBSUB can describe them. A channel is counted in the group that serves its
// slot, and a pattern in every group. The counts belong to one start of their node: a later start replaces
// them, and an earlier one is ignored.
//
// Messages are not stored. PUBLISH emits a core.Message, which each node delivers to its own clients.
//
// Reading order: topic.go, counts.go (the stored form), rows.go (PUBLISH and PUBSUB), log_commands.go and
// effects.go (what nodes send and get back); then slot_state.go for slot moves, and key_state.go for
// transactions across groups.
package pubsub
