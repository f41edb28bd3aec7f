// Package queue implements reliable queues on lists. specs.go has its commands.
//
// A queue is an ordinary list that producers push to. RESERVE pops from the right end, the front, and hides
// the item until ACK, NACK or expiry (reserve.go, settle.go, items.go, crashes.go). Hidden items live in a companion
// database (store.Tx.Reserved), so they survive DEL and RENAME of the list, but not FLUSHDB.
//
// An item's identity (job.go) and tries travel with it: in a list as the tag of its element (tag.go), which list
// commands do not see. Beside the list are the IDs that producers have chosen (chosen_ids.go), its limits and pause
// (flow.go, pause.go), why items have failed (failures.go, dead.go, failure_index.go), and which lists are queues, with
// their totals (registry.go). docs/guides/QUEUES.md has the diagram of an item's states.
//
// Before feature version 9 there were no tags, and an item's history was found by its text. returned.go,
// tries_by_value.go and the digests of dead.go serve the logs and data of those versions.
//
// SCHEDULE (schedule.go) pushes items in the order in which they are due, at most 200 per log entry, so that a
// backlog does not stall other clients.
package queue
