// Package integration tests coordd as real processes on the loopback interface.
//
// With -short it runs a few quick tests, one of which takes three nodes through failovers.
// docs/internals/TESTING.md says what to run when, and lists the environment variables.
//
// Besides startup, signals, recovery and overload, it has these suites:
//
//   - Differential (internal/differ): random command sequences get the same replies from coordd and Redis. So do
//     scenarios with blocked clients, subscribers, tracking, WATCH and CLIENT PAUSE, at a leader and a follower.
//     A tenth of the sequences and half of the scenarios run on six groups, and the rest on one.
//   - Disk faults (internal/faultfs, internal/harm): power loss, failed and hung fsync, full disks and corruption.
//   - Discovery: Cluster and Sentinel clients reach the majority through a node that is cut off.
//   - Resharding: the cluster grows and shrinks under plain, Sentinel and Cluster clients, also when the
//     command or all nodes are killed.
//   - Monitoring: every alert and Grafana query runs in a real Prometheus, and the dashboard in Chromium
//     through a failover.
//
// The subdirectories rules, manual and clients check the source tree, the documentation and the clients.
package integration
