// Package core defines what the engine and all command handlers share: the Spec of a
// command, connection state, keyspace events, the log encoding and the limits of a
// log entry.
package core
