// Package simulation tests whole clusters in simulated time, on package sim. TestHistories runs
// random faults and operations under the workloads of package load. The other tests each set up
// one situation. See docs/internals/TESTING.md.
package simulation
