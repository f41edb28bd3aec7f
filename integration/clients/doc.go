// Package clients tests the Python and Node packages, and the client libraries of others, on real nodes.
// The subdirectories have the programs that it runs. With -short, as in .ci/run, it keeps the packages' own tests,
// the shared table, the manual's programs, TLS and the recipe for one address.
//
//   - Shared table (../internal/late): the holders and workers of both packages get late, lost and refused replies from a proxy.
//   - Client faults: in TestClientsSurviveFaults, the Go and Node clients and both Python interfaces have writes
//     applied but unanswered. Their node is killed, frozen or cut off, the replies are lost, or all nodes restart.
//   - Node package: TestNodePackage runs client/node/test on the packed tarball with ioredis 5 and 6, and kills
//     a node under BullMQ. TestNodePackageFailover freezes a node that MOVED has named.
//   - Python package: TestPythonPackage runs client/python/tests with Debian's and conda-forge's redis-py;
//     PYTEST_ADDOPTS passes options to pytest. Other tests run the manual's snippets, and install from a wheel and
//     a git URL. TestPythonFrameworks kills a node under RQ, and under Django with gunicorn and gevent.
//
// The Go client's own tests are in package client. They try each way that go-redis has to send a command
// through a broken connection, and "make test-newest-go-redis" repeats that with the version in the directory go.
package clients
