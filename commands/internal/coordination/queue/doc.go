// Package queue implements reliable queues on lists. specs.go has its commands.
//
// A queue is an ordinary list that producers LPUSH to. RESERVE pops from the right end, the front, and hides
// the item until ACK, NACK or expiry (reserve.go, settle.go, items.go). Hidden items live in a companion
// database (store.Tx.Reserved), so they survive DEL and RENAME of the list, but not FLUSHDB.
//
// Lists hold bare payloads, so all else is kept beside them: the delivery counts of returned items
// (returned.go), why items have failed (failures.go, dead.go, failure_index.go), and which lists are queues, with
// their totals and pauses (registry.go). docs/guides/QUEUES.md has the diagram of an item's states.
//
// SCHEDULE (schedule.go) pushes items in the order in which they are due, at most 200 per log entry, so that a
// backlog does not stall other clients.
package queue
