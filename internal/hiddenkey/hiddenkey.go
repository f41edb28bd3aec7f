// Package hiddenkey names the keys of a Reserved database that package store shares with a feature, but
// does not export. Each has a row in store/hidden_state.go. They are part of the snapshot format.
package hiddenkey

const (
	// UndoPrefix is followed by the place of a blocked client.
	UndoPrefix = "b"
	// QueueRegistry is the hash of a database's queues.
	QueueRegistry = "q"
	// FailureIndex begins the keys that index the failures of a database's queues.
	FailureIndex = "e"
)
