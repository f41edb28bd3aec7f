// Package migrate moves data between Redis and a coordd cluster, as an ordinary client.
//
// An import reads an RDB file twice: Check finds what would stop it and writes nothing,
// then Load writes the keys.
package migrate
