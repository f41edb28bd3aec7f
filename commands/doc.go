// Package commands is the command table and the engine that applies log entries
// to a store.
//
// A command is one row of the [Table] (a [core.Spec]) and one handler. COMMAND, ACL
// categories, routing and the compatibility page are derived from the row. A
// [Request] is a command with the metadata that travels with it through the log.
//
// This package holds the table, the [Engine] and the commands that wrap other
// commands, such as transactions and FENCE. To read it, start with table.go, engine.go,
// apply.go and view.go. These packages are below it:
//
//   - core, errs: Spec, connection state, events, log encoding and error replies.
//   - glob: key and channel patterns.
//   - internal/handler: helpers for handlers.
//   - internal/datatype: one package for each of Redis's data types, and keyspace.
//   - internal/coordination: lock, fence, pick and queue.
//
// A data handler, func(tx, args) Reply, must follow these rules:
//
//  1. It is deterministic across nodes and versions. It gets time and randomness
//     only from tx, exposes no map order, starts no goroutine and keeps no state
//     outside the store.
//  2. It validates all arguments before changing anything, because an error reply
//     undoes nothing. Only a request that exceeds a limit is undone; see Limits.
//  3. A Read changes nothing. It may run concurrently with other reads, or in
//     apply between the writes of its pipeline.
//  4. It does not retain its arguments, which alias the log entry. The store
//     clones what it keeps.
//
// A new command needs a row, a handler and a transcript in testdata/<name>.txt,
// and a line in the cost sweep (server/internal/node/testdata/cost_cases.txt).
// Transcripts run against the engine, a real Redis and, in the integration tests,
// coordd over TCP. The property tests pick up new rows automatically.
//
// # Limits
//
// Handlers check no limits. The store charges a request (package internal/budget) for each element that it
// reads or writes, and handler.NewReply for its reply. At a limit the handler is unwound and the request is
// undone (package rollback). A handler charges only for work and memory that are neither, such as the table
// of LCS. A Fast command runs without limits when it is alone, unless its row sets Unbounded.
//
// # Batches
//
// From feature version 3 a client's commands for a group are one log command, whose header carries the
// sender's memory budget. Apply counts work and memory as it goes, because a script's cost depends on
// the data. It stops a batch that has had its share, or before a read with a large reply, and defers
// whole batches once the entry has had its share. The reply then covers fewer commands, and the
// session sends the rest again.
//
// # Transactions
//
// MULTI ... EXEC is one log command that carries the versions of the watched keys. Versions are
// replicated, so WATCH works on any node and across a failover. A read-only transaction is one view.
//
// # Shortages
//
// Memory and disk use differ between nodes, so sessions check them before they propose, and committed
// entries always apply. A write that is proposed during a shortage carries that into the log, so that
// all replicas refuse the same parts of it.
package commands
