// Package integration tests coordd as real processes on the loopback interface.
//
// With -short it skips the tests that are slow or need root, FUSE or other software.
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
//   - Client faults: in TestClientsSurviveFaults, the Go and Node clients and both Python interfaces have writes
//     applied but unanswered. Their node is killed, frozen or cut off, the replies are lost, or all nodes restart.
//   - Node package: TestNodePackage runs client/node/test on the packed tarball with ioredis 5 and 6, and kills
//     a node under BullMQ. TestNodePackageFailover freezes a node that MOVED has named.
//   - Python package: TestPythonPackage runs client/python/tests with Debian's and conda-forge's redis-py;
//     PYTEST_ADDOPTS passes options to pytest. Other tests run the manual's snippets, and install from a wheel and
//     a git URL. TestPythonFrameworks kills a node under RQ, and under Django with gunicorn and gevent.
//
// The Go client's own tests are in package client. They try each way that go-redis has to send a command
// through a broken connection, and "make test-newest-go-redis" repeats that with the version in clients/go.
package integration
