// Package store keeps the data of one group: sixteen databases of keys, each
// holding a string, a list, a set, a hash, a sorted set, a stream or a lock.
//
// It is deterministic: no clock, no goroutine, no log, no I/O but the reader and
// the writer of a snapshot. Time, index and random seed come with the entries
// of the log, so stores that ran the same entries are equal, also in everything
// that a later command could observe: the order of small collections, versions,
// credits, counters. Hash covers exactly that, and it is what a snapshot holds.
//
// Reading order: entry.go (a key and its value), internal/trie (the ordered table of
// keys, also of large sets, hashes and sorted sets), internal/seq (the sequence
// behind ranks), internal/deadline (the index of expiry), store.go and tx.go (how they are used), then the types.
//
// These packages stand alone: stream (the nodes, consumer groups and IDs of streams), codec (the primitives of
// snapshots), keyuse (stamps for eviction), geo, hll and elementary.
//
// # Accessors
//
// The methods of Tx are for the handlers of data types. The rest of the state machine reaches its mechanisms through
// accessors, each with a type of its own, and a source rule keeps those handlers from calling them:
//
//   - Holds, KeyspaceHold and ExpiryStop: what a transaction across groups does to this group.
//   - Clocks, Alarm, HolderDeadlines and LeaseDeadlines: log time and the lease clock.
//   - Slots and Mover: which slots the group serves, and their moves.
//   - View and DeadlineCheck: a read's snapshot, and whether it has met something that is due.
//   - Copies: keys on their way to and from a Scratch.
//
// # Duties of the caller
//
//  1. One writer at a time, and nobody beside it: Begin, all use of its Tx until
//     the last Done, Freeze and ReadFrom exclude views. Views exclude only the
//     writer. A Frozen excludes nobody.
//  2. Done after every command, before the next one.
//  3. Strings that are given may alias a buffer that is reused after the call;
//     strings that are returned are immutable and may be kept.
//
// # Locks
//
// No lock in the store keeps the writer apart from views; the caller does that. Three
// mutexes guard what concurrent readers change:
//
//   - Store.detaching serializes View.Detach, which starts a new copy-on-write epoch.
//   - caseIndexes.mu guards the index of pool names that views build for DNS.
//   - pagedString.joining lets the readers of a paged string share one joined copy.
//
// # Compact entries
//
// An idle collection that Redis would keep in a listpack or intset, or a lock with one holder, is serialized
// into the allocation of its key, and commands edit that text in place (compact.go, internal/packed). A list
// of over 256 elements is in blocks of such text, and a small hash with long values is packed too (hash_packed.go).
// Collections with member deadlines or PICK state are not packed, except hashes of up to 16 fields. The form
// is invisible to callers and snapshots.
//
// # Copy on write
//
// Freeze copies nothing: it hands out the roots. Whatever existed at that time
// is replaced, never changed, from then on. Nodes of a trie and parts of a
// sequence bear the token of their owner, and are copied by anybody else; a
// collection bears the epoch in which it was made, and is copied in a later one.
// Its copy shares its nodes in turn, so the first change of a key with a million
// members costs a table of parts at most.
//
// Large strings that are edited in parts (paged.go) and the indexes of PICK, QUEUEINFO (derived.go) and
// DNS (case_index.go) also differ between replicas. No such representation may affect a reply, a snapshot or the hash.
//
// # Hidden state
//
// Replicated state that is not a client's key lives in hidden databases: System, Waiting, Fences,
// Leases, Feeds, Once, Holds, Transactions, and one per database for reservations, schedules and lease attachments, which are flushed,
// swapped and moved with their keys. Package hiddenkey declares each kind of key in those.
// Member deadlines and PICK state hang off their collection (notes.go).
// Leases and CHANGES see every write through tap.go, so handlers need no code for them.
//
// A watched key that is created and deleted again is detected through 16,384 shared buckets
// (creations.go). A collision aborts EXEC needlessly.
package store
