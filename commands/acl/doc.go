// Package acl holds the users, the ACL command, and the authorization of commands.
//
// A user is a text of rules, in the form of ACL LIST, with passwords as SHA-256
// alone. All users lie in the hidden database of the first group: ACL SETUSER is
// judged on the node it was sent to, and the log takes the outcome only if
// nothing has changed since, so what lies in the log is never judged again. Every
// node is told of a change by the effects of its entry, puts the new users in
// place of the old ones and closes what is no longer permitted. As long as the
// cluster has decided nothing, each node has the user default alone, with the
// password of its settings.
//
// When ACL SETUSER has answered OK, the node that answered goes by it. Another
// node does from the moment on in which it applies the entry; AUTH on it succeeds
// at once, since a node that would refuse a client first makes sure that it knows
// what had been acknowledged by then. A node that was paused or cut off catches up
// before it carries out what clients have sent to it (session.Config.ConfirmUsers).
//
// What programs call is judged where they run, which is on every node, so the
// command that starts one carries its user's rules with it (commands.As): later
// changes, and nodes that know of them sooner or later, make no difference.
//
// Reading order: selector.go and rules.go (what rules mean), user.go, judge.go;
// users.go (who there is on this node), login.go; internal.go (the log); log.go
// (ACL LOG); then the words.
package acl
