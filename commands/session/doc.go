// Package session serves one connection: it takes a pipeline from package resp, admits each
// command, finds the group that owns its keys, executes adjacent commands together, and writes the
// replies in order.
//
// Adjacent data commands form a run. A run has one step for each command, and one share of calls
// for each group. A share is executed in chunks, each when its replies are needed, and a run whose
// slots move takes several rounds. A local or blocking command ends a run.
//
// # Components
//
// A session reaches the rest of the server through the interfaces of [Node].
// It dispatches commands by their traits (package trait) to these:
//
//   - admission.go, authorization.go, limits.go: the checks that a command must pass.
//   - executor.go, propose.go, read.go, block.go: one chunk of a share, or one blocking command.
//   - across.go, order.go: commands on several groups (package crossgroup), and a pipeline's order over them.
//   - pause.go, once.go: CLIENT PAUSE and ONCE.
//   - internal/routing, fanout: the group of a command, and commands that need several.
//   - internal/txn, caching, scripts: transactions, client-side caching, EVALSHA on all groups.
//   - internal/ordering: the order of dependent commands across connections.
//   - internal/output, failure, stats: replies, error replies for failed groups, statistics.
//
// # Batches
//
// An event loop of package resp offers its pipelines to batch.go. Those that consist of
// plain commands or scripts on keys are admitted and routed there, by the code that Serve uses. The
// shares of all these sessions then make one proposal or read confirmation per group
// (joint.go), whose worker also writes the replies (workers.go). Whatever would make one
// client wait for another continues on the connection's goroutine: a slow read
// confirmation, a moved slot, long replies, its turn behind a SUBSCRIBE (gate.go).
//
// # Guarantees
//
// Each command gets one reply, in pipeline order. Commands on one group run in that order. So do those
// on different groups with Coordinator.PipelineOrder; otherwise they run in parallel, and a slot that moves
// counts as a different group.
// A write that was proposed continues if its client disconnects; a read does not.
//
// A message does not overtake the reply to its SUBSCRIBE. The pushes that a client's own command
// causes follow its reply, and those that others caused earlier precede it. An invalidation is
// never later than a newer value, and is repeated if it might have overtaken an older one.
package session
