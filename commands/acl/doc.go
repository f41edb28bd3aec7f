// Package acl holds the users, the ACL command, and the authorization of commands.
//
// A user is a text of rules in the form of ACL LIST, with passwords as SHA-256. Package
// server/internal/shared replicates the users. A connection points to its permissions; a change
// updates those pointers and closes the connections that lost their user or a subscribed channel.
// A node catches up with the leader before it refuses a login, so a new user works everywhere at once.
// Logins that it accepts before it has caught up are checked again; see provisional.go.
//
// What programs call is judged where they run, which is on every node, so the
// command that starts one carries its user's rules with it (commands.As): later
// changes, and nodes that know of them sooner or later, make no difference.
//
// Reading order: selector.go and rules.go (what rules mean), user.go, judge.go;
// users.go (who there is on this node), login.go; internal.go (the log); log.go
// (ACL LOG); then the words.
package acl
