// Package acl parses ACL rules and authorizes commands. It is the replicated half of frontend/acl.
//
// It stores nothing. A script runs on every replica, and each must allow the same calls, however
// recent its list of users is. So the entry that starts a script carries its user's rules as text
// (logcmd.As), and apply authorizes the calls by that text alone. A denied call emits a Denial, for
// the ACL LOG of the node that sent the script.
//
// Reading order: selector.go and rules.go (what rules mean), user.go, parser.go, authorizer.go;
// then as.go and denial.go (scripts).
package acl
