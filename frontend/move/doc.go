// Package move is slot migration: it moves hash slots between groups while both serve clients.
//
//	destination  begin     stages the slots, under a new attempt that fences all earlier ones
//	source       begin     records the attempt
//	destination  load...   a frozen view of the source, then the changes since the last view
//	source       release   stops serving the slots; the move can no longer be aborted
//	destination  load...   the last changes, the counters and the features' hidden state
//	destination  activate  serves the slots
//	source       purge...  deletes its copy
//
// The store's copy includes leases, their attachments and change history.
//
// Each step is a logged command (package commands/state/move) that does no harm when it is repeated
// or late. The driver keeps no state that matters, so any node with a replica of the source can take over.
//
// The slot map is only a hint: each group's log records the slots that it serves, and apply refuses
// others. Comparing two views skips the trie nodes that they share, so writes record nothing for a
// move. Moves are sequential, which lets a recovery give each slot to the replica with the newest
// claim.
package move
