// Package hiddenkey declares each kind of key in a Reserved database of package store: its prefix, what it belongs
// to, and how the store treats it.
package hiddenkey

// The prefixes and names are part of the snapshot format.
const (
	ItemsPrefix    = "i" // followed by the key of a list
	TriesPrefix    = "t" // followed by the key of a list
	SchedulePrefix = "s" // followed by the key of a list
	ReturnedPrefix = "r" // followed by the key of a list
	DeadPrefix     = "d" // followed by the key of a list
	JobIDsPrefix   = "j" // followed by the key of a list
	FlowPrefix     = "l" // followed by the key of a list
	DrainsPrefix   = "o" // followed by the key of a pool; a hash by member
	AbsencesPrefix = "a" // followed by the key of a pool; a hash by member
	RecordsPrefix  = "f" // followed by any key
	PermitsPrefix  = "u" // followed by any key

	RecordPrefix         = "@" // the attachments of the client's key that follows
	ReservedRecordPrefix = "&" // the attachments of the hidden key that follows

	UndoPrefix    = "b" // followed by the place of a blocked client
	QueueRegistry = "q" // the hash of a database's queues
	FailureIndex  = "e" // begins the keys that index the failures of a database's queues

	// These indexes limit the records of the absent members of all pools in a database.
	AbsenceIndex       = "p"
	UnsureAbsenceIndex = AbsenceIndex + "?" // the index for sets that are not known to be pools
	LeasedAbsenceIndex = AbsenceIndex + "@" // the index for such sets with leased members, from feature version 8
)
