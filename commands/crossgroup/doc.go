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
// The coordinator renews its records. A leader that sees one unchanged for two seconds asks the
// decider for the outcome, and completes the transaction or drops the record. A decider without an
// outcome raises its epoch, and refuses to decide under an earlier one. So an abort needs no record,
// and safety depends on no clock.
//
// # Plans
//
// Where it can, a plan gives each group calls on its own keys, and says how to merge their replies.
// Probes, which are reads in the hold step, let it do so for conditional commands such as LMOVE and
// FENCE. Anything else is evaluated: the hold step exports the keys, the coordinator runs the command
// on the copies in a store.Scratch, and each group's part is a patch. If the command reaches further
// keys, they are held too and it runs again, with the same time and seed. A large value is not exported
// to a node that has a replica, but cloned there (store.Loan).
//
// Reads first try without the log. They take the versions of their keys, confirm every group's
// replica, and read. If no key has changed or is held by then, all values were current at one moment.
// Otherwise they hold their keys, which other reads may pass.
//
// # Shared transactions
//
// From feature version 4, the requests that wait on a node share their steps (combiner.go). A batch has
// pipelines whose commands each stay in one group. A sequence evaluates scripts one after another.
// Either may run only the first commands of a pipeline, and its session sends the rest again.
//
// # Reading order
//
// The state machine is record.go, queue.go and steps.go. Plans are plan.go, rules.go and outcome.go,
// and copies.go and evaluate.go. The node's side is coordinator.go, transaction.go, attempt.go,
// rounds.go, read.go and recovery.go. clock.go, once.go and unheld.go each have one rule. Shared
// transactions begin in pipeline.go.
package crossgroup
