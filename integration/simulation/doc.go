// Package simulation tests whole clusters in simulated time, on package sim. TestHistories runs
// random faults and operations under the workloads of package load. The other tests each set up
// one situation. docs/internals/TESTING.md says how to run them.
//
// A history has three episodes of overlapping faults and operations, and ends with a time without any. After
// each episode, every member must serve within 45 s and the cluster must come to rest. A history also fails if:
//
//   - One of its workloads has checked nothing.
//   - A node that answers is removed, or one reports a clean exit without having left.
//   - A leaving node exits while it is needed, or never does.
//
// Only histories check a read behind a firewall, a write in a minority, a majority that is healed alone, a lock
// that is held through an outage, writes after an idle time, that all nodes have one cluster ID, and that the
// request rate recovers to half.
//
// # Choices
//
// A history's seed decides the following, unless HISTORY fixes them:
//
//   - The cluster, by the names in the first line of the output: 1 to 9 nodes, 1 to 6 groups, replicas, read modes,
//     timeouts, log stores, disk speeds, leave-on-shutdown, remove-dead-after, self-repair, and a feature version
//     that is held back.
//   - workloads= (shape_test.go): three to five at a time, or one of hot-key, cache and memory alone. In
//     CI and "make test-all" the histories share out the workloads, so that each runs once.
//   - actions=, for faults (faults_test.go, faults_client_test.go): kill, power loss, pause, partitions in one or both
//     directions, a firewall, a small MTU, slow links and disks, broken and half-open connections, clock steps, slow
//     commands and readers, and outages that end around request-timeout.
//   - actions=, for operations (operations_test.go): join, remove, replace, leave, new addresses, restart, reshard,
//     drain, failover, backup, and changes of users, settings and feature version.
//   - small-thresholds= (thresholds_test.go): one history in three shrinks the server's thresholds, with a build
//     overlay for those that have no setting. CHANGES keeps its history if a workload needs every event.
//
// # Adding a workload or a fault
//
//  1. For a workload, implement load.Crew and add it to historyWorkloads. For a fault or an operation, add a row
//     to faults, clientFaults or operations.
//  2. Run it alone, as in make simulate MINUTES=1 HISTORY='workloads=NAME'.
//  3. Plant a bug that it must catch, and name it in docs/reference/GUARANTEES.md if it checks a guarantee.
//
// In a test of your own, give a write the argument sim.Slow to make it slow.
//
// # Aimed faults
//
// The fault aim kills, pauses or cuts off a node when a log command is proposed, committed or applied:
//
//	make simulate HISTORY='groups=3 workloads=across-groups actions=aim aim=coordd.txn-decide'
//
// TestFaultAtEveryInternalCommand does so once, at a random stage, for each internal write of the command table and
// each kind of registry change. It fails if no workload provokes one. aimedNever lists those that nothing
// proposes in a simulation.
//
// # Planted bugs
//
// With COORDD_RELEASE=1, TestPlantedBugsAreCaught builds the bugs of planted_bugs_test.go into the server and turns
// on one at a time. Each row names what must catch its bug:
//
//   - byHistories(spec): a checker reports the bug within 20 histories of those faults and workloads.
//   - byTest(package, name): the test passes without the bug and fails with it. It must run the code in its own process.
//
// A build failure, or a test that is skipped or missing, fails the row. Every run, even with -short, checks that
// all edits still apply and that the named test functions exist.
package simulation
