// Package load runs clients of every kind against a cluster, and checks what they saw. Registers, counters,
// lists, locks, leases, queues and pools must stay linearizable, and clients of nodes without a fault must see
// no error. Each [Crew] adds work that spans several keys.
//
// The workload names below are those of the simulation (integration/simulation/shape_test.go).
//
// # Both sides of a guarantee
//
// A fix for one side of a guarantee tends to break the other, so both are checked:
//
//   - holders, early-renewals, leases: A lock, lease, member or reservation that is renewed in time is kept.
//     A dead holder's is freed, and a replaced holder is told.
//   - holders, lock-turns: A lock has one holder. Every waiter gets its turn.
//   - deadlines, expiry-bursts: Nothing is seen after its deadline. Nothing is missing before it, and counts add up.
//   - keys, read-cost: A read is never stale. It takes one or two round trips, and no sync for other keys' expiry.
//   - watches, changes: A watch misses no change. It starts over only behind a short history.
//   - memory: A node keeps to maxmemory. Ordinary work is not refused or evicted, also after pressure.
//   - failing-jobs: A job that fails, hangs or kills its worker is dead-lettered with its error. No good job is,
//     and none is lost.
//   - jobs: A pipeline stops at an outage. It never stops without one.
//   - discovery, with the operation leave: A leaving node stays while it is needed. It exits, and discovery names
//     a node that accepts connections.
//   - logins: A revoked password is refused. A valid one is accepted.
//
// The workloads holders and watches use the Go client. The first covers locks, elections, leases, workers and
// pool members, with default and short TTLs, and with holders and contenders that die. One of its clients has a
// small connection pool, to cross the limit on waiters.
//
// Besides, events checks keyspace events, messages the order and delivery of messages across clients, and
// revocations that a revoked user writes nothing. The workload moments checks that listings and replies of
// CHANGES show whole transactions across groups, and that one which exceeds a limit changes nothing.
// The workload scenarios checks the replies in scenarios.txt
// while there is no fault, and cache a node at maxmemory.
//
// # Late expiry
//
// A lock, lease, member or reservation may expire a second late. Only these allow more ([Clock]):
//
//   - An outage: the time for which a probe could not write in every group and read every slot. An outage of
//     one group counts for all. In a history the probe runs only during operations and faults of nodes or links.
//   - A hold on a whole group, as by a script that lists keys: its time beyond 250 ms. It too counts for all groups.
//   - A slot move: when it ends, the outages and such holds since its copy began count for every TTL that is running.
//   - Slow commands: one more TTL and the longest command, however many there are. While the probe runs, they
//     count as outages too. A command in which a node was frozen is slow for the second after the node resumes,
//     in which other groups hear of it. A command also counts while a lagging replica applies it, because a
//     transaction across groups may hold keys and wait for that replica.
//   - A request with an unknown outcome: one more TTL.
//   - A cut link between two nodes that serve: a lease's attachments may stay until the end of the episode, or
//     for 5 s behind a half-open connection.
//   - A LEASE DO that was under way when its lease ended, with several groups: what it attaches ends in a step of
//     its own, and the second counts from its arrival.
//   - Wrong clocks while a quorum is lost: deadlines are not checked.
//
// # Lost locks and leases
//
// A live holder may lose its lock or lease only if outages and a change of node (2.5 s) took a third of its TTL,
// if every node had a fault, or behind such a cut link.
//
// # Timeouts without a fault
//
// With several groups ([Layout]), a request on a contended key may time out once it has waited for
// request-timeout, if two or more slow commands took up most of its wait, as the manual states. After CLUSTERDOWN it
// must have changed nothing, and after UNKNOWN it must be applied once or not at all.
package load
