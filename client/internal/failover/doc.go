// Package failover makes a go-redis client outlive the node that it uses. A Monitor chooses the
// node and closes its connections when it fails. A Sender repeats the commands that were in
// flight, and wraps writes in ONCE so that they are applied once.
package failover
