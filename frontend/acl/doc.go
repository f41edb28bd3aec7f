// Package acl holds a node's users, their logins, and the ACL command.
//
// A user is a text of rules in the form of ACL LIST, with passwords as SHA-256. Package
// server/internal/shared replicates the users. A connection points to its permissions; a change
// updates those pointers and closes the connections that lost their user or a subscribed channel.
// A node catches up with the leader before it refuses a login, so a new user works everywhere at once.
// Logins that it accepts before it has caught up are checked again; see provisional.go.
//
// Package commands/state/acl parses rules and authorizes commands, including the calls of scripts.
//
// Reading order: users.go (this node's users), login.go, change.go (changes through the log),
// log.go (ACL LOG), words.go (the commands).
package acl
