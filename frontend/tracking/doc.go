// Package tracking is client-side caching: CLIENT TRACKING, and telling clients
// which of the keys that they may have cached were changed.
//
// Every node gets the changes of every group, from its replica or over the network
// (cluster.go), and tells its own clients before anybody is answered: a reply that shows a later
// state comes after the invalidations that lead there. (The session sees to it
// that this holds for reads, too: Engine.Settle.)
//
// Of its own changes a client is told behind the reply to the command, as in Redis:
// the log says by which command of whom a key was changed, and the client's session
// puts the invalidation into its place (core.Client.Follow). Until then only
// replies to earlier commands reach the client, so nothing that it sees is newer than
// what it has kept. What it reads by later commands of the same pipeline is newer
// than its change, and stays in its cache.
//
// An invalidation must also not be lost by overtaking the very value that it is
// about, when that has been read but not sent yet. So the session tells what it
// reads before it reads (Reading), and when the replies are sent (Sent);
// invalidations of those keys that came meanwhile are then sent once more.
//
// The keys of a script are those that its read-only commands use (scripts.go).
//
// Keys count by their names alone, in whichever database, as in Redis.
package tracking
