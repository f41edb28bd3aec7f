//go:build linux

// Torture runs a cluster of real processes under faults, and checks that what its clients saw keeps the
// guarantees of docs/reference/GUARANTEES.md.
//
//	go run ./integration/torture --seed 7 --minutes 10
//	go run ./integration/torture --help
//
// The exit status is 0 if every check passed, 1 if one failed, and 2 for an invalid command line.
//
// # Faults and checks
//
// The nodes run behind proxies, with eight clients each. Up to three process, network, disk or membership
// faults are injected at a time. Another fault is a careless client, whose large reads, bulk loads and
// endless scripts no other client may notice. Clients use registers, counters, lists, sets, locks, leases,
// queues and pools. The workloads are in integration/internal/load. A run fails unless:
//
//   - The guarantees on linearizability, failover, UNKNOWN, CLUSTERDOWN and ONCE hold. Histories are
//     checked with Porcupine, or by dedicated checkers where time matters.
//   - Keys, locks and reservations never expire early, and at most a second late. Outages extend locks
//     and reservations.
//   - No process exits unexpectedly, and an isolated leader removes no member.
//   - Once all faults are healed (every 30 s and at the end), every node accepts a write, the membership
//     is correct, and all replicas have the same state hash.
//
// While a fault interrupts a blocking RESERVE, other commands may miss the items in escrow
// (integration/internal/load/escrow.go).
//
// Nodes take a snapshot every 100 entries. Lease reads, the bolt log store, peer TLS and a workload
// without TTLs are each used in one run out of four. In one out of three, the nodes differ in read mode
// and timeouts.
//
// The report counts host stalls, which excuse timeouts. It also counts the histories that the checker
// could not decide in time; more than one in 50 fails the run.
//
// # Transactions
//
// Clients append to lists and read them, with single commands, MULTI, WATCH and scripts. Package
// integration/internal/check/listappend requires the history to be strictly serializable, and a
// transaction with an unknown outcome to be applied whole or not at all.
//
// Three more workloads use keys without hash tags. They cross groups with --groups 2 or more, and with
// --sharded:
//
//   - Untagged lists: the same requests and check, with scripts that have undeclared keys, read-only
//     scripts, and MULTI and scripts under ONCE.
//   - Bank: transfers by MULTI, WATCH and script, some under ONCE. MGET, a read-only MULTI and a read-only
//     script must always find the same total. Items move by LMOVE, BLMOVE, SMOVE and RENAME, and a
//     read-only MULTI must always find each once.
//   - Pipelines: INCR of 12 counters in order, plain, in MULTI or by script. Pipelined GETs in reverse
//     order must never fall, and no increment may be lost or doubled.
//
// A node under a fault may hold keys for long, so while there is one, clients of any node may get
// CLUSTERDOWN in these workloads. In a healed cluster that fails the run. At the end every key of the
// first two is read and deleted, which fails if one is still held.
//
// # Tickets, schedules and backups
//
// The clients of the first two have keys of their own, and send everything with ONCE.
//
//   - Tickets: PICK LEAST and PICKDONE on a pool that RENAME and COPY move between groups. Tickets must
//     rise, and each is released once.
//   - Schedules: SCHEDULE, UNSCHEDULE and RPOP. Each item must arrive once, unless it was removed.
//   - Backup: whenever the cluster has healed, coordd backup runs under load, and a new node is restored
//     from it. That must have an earlier ticket and scheduled item, issue larger tickets, and pass the
//     bank's audits.
//
// # Watchers
//
// Four writers each change the strings, hashes, sets, sorted sets and locks under one hash tag, in
// numbered transactions and scripts. The contents after each number are known in advance
// (integration/internal/check/changefeed). Six watchers follow a key, a hash-tagged prefix or a prefix
// that spans groups, and take their cursors from node to node. Three keep their cursor for the whole run;
// the others often restart FROM 0 with a COUNT of at most 8. A run fails unless:
//
//   - The rebuilt state equals the server's at the event synced, and after every later revision.
//   - Each transaction arrives once, whole and in order, with a rising revision.
//   - The initial state and every empty reply reflect all writes acknowledged before the request.
//   - No cursor gets COMPACTED unless it started while an idle group was down, and every watcher reaches
//     the end of the feed.
//
// # Leases
//
// Six clients each attach a key, a set member, a sorted set member, a hash field, a lock and a reservation
// to a lease of 1 s, under random hash tags. They renew it for up to 3 s, then revoke or abandon it, and
// read the lease and its attachments throughout. A run fails unless:
//
//   - Nothing ends before the lease, and everything at most a second after it, not counting outages. With
//     several groups, attachments may also stay while a link between two serving nodes is cut.
//   - Attachments with the same hash tag end together, and nothing returns. Each client keeps reading its
//     last 20 leases. With several groups, what a LEASE DO attaches as the lease ends may follow in a step
//     of its own, within a second of its arrival.
//   - A reserved item is back in its queue, once.
//   - CHANGES reports one set and one expire event for each key, member and lock holder.
//
// Runs without TTLs leave out the leases.
//
// # Sharded mode
//
// With --sharded, five nodes keep three replicas of each group. Reshards to between one and five groups
// run throughout, and one in four is cancelled. Faults aimed at a leader hit the source, the destination
// or the registry of the current move. The fault replicas changes the replica count, and dead-node keeps a
// node down until its replicas are rebuilt. The report counts reshards and completed moves, and the checks
// change as follows:
//
//   - Errors are excused once two nodes are affected, because they may be the majority of a group.
//   - Every completed SCAN must return all of 10,000 constant keys.
//   - A healed cluster must finish resharding and rebalancing, and hold those keys unchanged.
//   - State hashes are compared among each group's replicas.
//
// # Mixed releases
//
// With --mixed, every second node starts on the latest release, and upgrades and rollbacks join the
// faults. After two thirds of the run all nodes are upgraded, and the feature version rises while the
// other faults continue. It combines with --sharded.
package main
