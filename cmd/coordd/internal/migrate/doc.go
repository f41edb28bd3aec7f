// Package migrate moves data between Redis and a coordd cluster, as an ordinary client.
//
// An import reads an RDB file twice: Check finds what would stop it and writes nothing,
// then Load writes the keys. Check learns of permissions and size limits by queueing commands
// in a transaction that it discards. It runs the writes whose outcome depends on their
// content, such as FUNCTION LOAD, on a state machine in this process.
package migrate
