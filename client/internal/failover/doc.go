// Package failover makes a go-redis client outlive the node that it uses. A Monitor chooses the
// node and closes its connections when it fails. A Sender repeats the commands that were in
// flight, and wraps writes in ONCE so that they are applied once. The Monitor probes its node every
// probeInterval.
//
// # Behind a load balancer
//
// One address may lead to several nodes. The client ID of a connection shows which server process
// it has reached. The Monitor's probe reaches only one of them, so backends.go also probes each
// process that connections are waiting for. To reach a given process it dials until the balancer
// happens to choose it, and closes the duplicates. It closes the connections to a process that does
// not serve only after a new connection has served at another.
package failover
