// Package follow copies a running Redis or Valkey server into coordd as its replica.
//
// The importer (importer.go) runs one follower for each shard of a Redis Cluster
// (topology.go), or one for any other source. A journal on the local disk (journal.go) lets
// a later run take over the imported keys.
//
// A link (link.go) receives the snapshot and the replication stream into temporary
// files, however slow coordd is. The follower (follow.go) loads the snapshot and replays
// the stream in transactions (apply.go).
//
// Whenever replay might not give the source's result, the keys involved become stale:
// after an error or an unknown outcome, when a command spans Raft groups, and when a TTL
// may have passed in coordd before the command arrived. Commands on stale keys are not
// replayed. Instead the keys are read from the source together with its replication
// offset, and written when the stream reaches that offset (recopy.go). No command is
// therefore applied twice, and coordd holds no bookkeeping keys.
package follow
