// Package storage owns a node's data directory and implements raft's three stores on it.
// It treats entries and snapshots as opaque, apart from their format version.
//
//	lock                 Dir: held by the process that uses the directory
//	node.json            NodeFile: identity and bootstrap state
//	ballast              disk space that is given up when the disk is full
//	leader-lease         Note: the leader leases that the node grants, if it ever has
//	duplicate-cluster    Note: the node has stopped because it bootstrapped beside its old cluster
//	stable/stable.db     StableDB: terms and votes of all groups
//	group-N/log/         Log: raft-wal segments or a bbolt file
//	group-N/watermark    highest index known to have been durable
//	group-N/replaying    ReplayMark: the entry being applied, until the log is replayed
//	group-N/snapshots/   SnapshotStore
//	journal/             Journal: recent entries of all groups; has a log and a watermark too
//
// A node calls OpenDir, OpenStable and OpenJournal, and then for each group Open, Verify and
// State.Repair, before it starts raft. Corruption is reported as a DamageError, and a newer
// format as a VersionError.
package storage
