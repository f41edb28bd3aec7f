// Package crossgroup runs a command, transaction or script atomically on the keys of several groups.
//
// # Protocol
//
// It is two-phase commit under strict two-phase locking. The client's node coordinates, but keeps
// nothing that matters: each step is a logged command that does no harm when it is repeated or late.
//
//	hold    in each group, lowest first  queues for the keys, checks WATCH, runs the probes
//	decide  in one group, the decider    logs the outcome, which has every group's part; runs its own
//	finish  in the others                runs the group's part, and releases its keys
//	record  with ONCE                    keeps the reply
//	drop    later                        deletes what is left; before decide, it aborts
//
// The ascending order rules out deadlock, and queues that serve the oldest request first rule out
// starvation. Without probes the decider holds and decides in one step, so two groups take three log
// entries. With more holds, all are first tried at once.
//
// The coordinator renews its records. Once one has been unchanged for two seconds, the leader asks the
// decider for the outcome, and completes the transaction or drops the record. A decider without an
// outcome raises its epoch, and refuses to decide under an earlier one. So an abort needs no record,
// and safety depends on no clock.
//
// # The driver
//
// One loop (transaction.go) runs every commit: a builder plans, holds and reads until it has an
// outcome, which is then decided and finished (attempt.go). There are three builders:
//
//   - Split (request.go, rules.go) gives each group calls on its own keys, and says how to merge their replies.
//     Probes, which are reads in the hold step, let it do so for conditional commands such as LMOVE and FENCE.
//     The parts of a MULTI that could exceed a limit first run on trial (trial.go), so that it fails as a whole.
//   - Evaluated (rounds.go) exports the keys, runs commands on the copies in a store.Scratch, and gives each
//     group patches. A patch also has the key's accesses and its events for CHANGES. If a command reaches further
//     keys, they are held too and it runs again, with the same time and seed. A large value is not exported
//     to a node that has a replica, but cloned there (store.Loan). Runs on previews of keys that are not held find
//     the further keys in few rounds (explore.go, guess.go). A command that calls SCAN, KEYS or DBSIZE holds every group,
//     and stops its expiry (listings.go).
//   - Batch (batch.go) gives each group the commands of pipelines that each stay in one group.
//
// Scripts and pipelines that wait on a node become the members of one transaction
// (combiner.go), so a longer queue makes it larger. It may run only the first commands of a pipeline, and
// the session sends the rest again. Scripts share a transaction if they wait for the same keys or channels, or
// follow each other in a pipeline. Those that name their keys in KEYS join it sooner, and one that wakes a
// blocked client ends it.
//
// A read between two writes of a pipeline, such as HGETALL or MGET, can join their transaction. The session
// allows that if such reads together name at most 8 keys, whose values take at most 8 KB, and the transaction
// saves at least 8 commits. LCS and random samples with repetition never join. Reads that do not join hold no
// keys: they run in all groups at once, and are repeated from the first key that has changed meanwhile.
//
// Reads first try without the log (read.go). They take the versions of their keys, confirm every group's
// replica, and read. If no key has changed or is held by then, all values were current at one moment.
// Otherwise they hold their keys, which other reads may pass. A listing depends in the same way on the names of all keys,
// once the transactions that have committed have run (committed.go). Otherwise it holds every group while it takes snapshots (read_keyspace.go).
//
// Package commands/state/crossgroup applies the steps.
package crossgroup
