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
package simulation
