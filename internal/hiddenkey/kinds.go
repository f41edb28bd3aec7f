package hiddenkey

import (
	"strings"

	"coordd/internal/features"
)

// kinds has a row for each kind of key in a Reserved database, and testdata/samples.txt a sample
// of each. All kinds are in snapshots and backups, and are flushed and swapped with their whole database.
//
// The order of the rows gives the positions of Parts, which are in logs. So a new row goes last.
var kinds = []kind{
	{prefix: ItemsPrefix, owner: ownedByKey, traits: attachable | delaysReads | delaysDeadLetterReads},
	{prefix: TriesPrefix, owner: ownedByKey, traits: attachable},
	{prefix: SchedulePrefix, owner: ownedByKey, traits: countsAsData | delaysReads},
	{prefix: RecordPrefix, owner: recordOfKey},
	{prefix: ReservedRecordPrefix, owner: recordOfHiddenKey},
	{prefix: UndoPrefix, owner: ownedByGroup},
	{prefix: QueueRegistry, owner: ownedByGroup},
	{prefix: ReturnedPrefix, owner: ownedByKey, traits: countsAsData, since: features.V7},
	{prefix: DeadPrefix, owner: ownedByKey, traits: countsAsData, since: features.V7},
	{prefix: RecordsPrefix, owner: ownedByKey, traits: countsAsData, since: features.V7},
	{prefix: DrainsPrefix, owner: ownedByKey, since: features.V7},
	{prefix: AbsencesPrefix, owner: ownedByKey, traits: countsAsData, since: features.V7},
	{prefix: AbsenceIndex, owner: ownedByGroup, traits: countsAsData}, // and the indexes that begin with it
	{prefix: FailureIndex, owner: ownedByGroup, traits: countsAsData},
	{prefix: PermitsPrefix, owner: ownedByKey, since: features.V9},
	{prefix: JobIDsPrefix, owner: ownedByKey, traits: countsAsData, since: features.V9},
	{prefix: FlowPrefix, owner: ownedByKey, since: features.V9},
}

// kind describes the keys of a Reserved database that begin with a prefix.
type kind struct {
	prefix string // must not begin with that of another kind
	owner  owner
	traits traits
	since  int // the feature version from which it is among the parts of its key; 0 for all versions
}

// owner says what a hidden key belongs to. One that belongs to a client's key moves with that key's slot,
// and a transaction across groups holds and copies the two together.
type owner uint8

const (
	// ownedByKey is for a prefix that is followed by a client's key.
	ownedByKey owner = iota + 1
	// ownedByGroup is for keys that the store neither moves, holds nor copies. Their feature may move or copy
	// what is in them, with a core.SlotState or KeyState. A flush or swap of only some slots leaves them,
	// except for the index of store.Store.OnReservedKey.
	ownedByGroup
	// recordOfKey is for the attachments of a client's key, which follows the prefix.
	recordOfKey
	// recordOfHiddenKey is for the attachments of an attachable hidden key, which follows the prefix.
	// Both belong to the same client's key.
	recordOfHiddenKey
)

type traits uint8

const (
	// countsAsData leaves a kind out of store.Meter.Coordination.
	countsAsData traits = 1 << iota
	// delaysReads is for a kind whose expiry pushes items to its list. Reads of that list wait while it is due.
	delaysReads
	// delaysDeadLetterReads is the same for the dead-letter list of its list.
	delaysDeadLetterReads
	// attachable is for a hash whose fields can be attached to leases. Its record is a part of the key too.
	attachable
)

// These derive from kinds once, because hot paths read them.
var (
	keyOwnedPrefixes = prefixesOwnedBy(ownedByKey)
	dataPrefixes     = prefixesWith(countsAsData)

	// ListSources are the prefixes of the keys whose expiry pushes items to their list.
	ListSources = prefixesWith(delaysReads)
	// DeadListSources are the prefixes of the keys whose expiry pushes items to their list's dead-letter list.
	DeadListSources = prefixesWith(delaysDeadLetterReads)
	// Parts lists what makes up a client's key, in the order of copies and patches.
	Parts = layOutParts()
)

func prefixesOwnedBy(owner owner) (prefixes []string) {
	for _, kind := range kinds {
		if kind.owner == owner {
			prefixes = append(prefixes, kind.prefix)
		}
	}
	return prefixes
}

func prefixesWith(trait traits) (prefixes []string) {
	for _, kind := range kinds {
		if kind.traits&trait != 0 {
			prefixes = append(prefixes, kind.prefix)
		}
	}
	return prefixes
}

// Part describes one part of every client's key.
type Part struct {
	Prefix   string // the prefix in the Reserved database; "" for the client's key itself
	IsRecord bool   // the part has the attachments of another
	Since    int    // the feature version that added the part
}

// layOutParts puts the client's key after its record of attachments, and an attachable kind before its own.
func layOutParts() (parts []Part) {
	for _, kind := range kinds {
		switch kind.owner {
		case ownedByKey:
			parts = append(parts, Part{Prefix: kind.prefix, Since: kind.since})
		case recordOfKey:
			parts = append(parts, Part{Prefix: kind.prefix, IsRecord: true, Since: kind.since}, Part{})
		}
		if kind.traits&attachable != 0 {
			parts = append(parts, Part{Prefix: ReservedRecordPrefix + kind.prefix, IsRecord: true, Since: kind.since})
		}
	}
	return parts
}

// ListOf returns the list or pool that a key of a Reserved database belongs to, if any.
func ListOf(key string) (list string, ok bool) {
	return cutAnyPrefix(key, keyOwnedPrefixes)
}

// IsData reports whether a key of a Reserved database counts as data, rather than as coordination state.
func IsData(key string) bool {
	_, isData := cutAnyPrefix(key, dataPrefixes)
	return isData
}

// cutAnyPrefix is strings.CutPrefix for several prefixes, none of which is empty.
func cutAnyPrefix(key string, prefixes []string) (rest string, found bool) {
	for _, prefix := range prefixes {
		// Comparing the first bytes spares a call for each prefix that does not match.
		if key != "" && key[0] == prefix[0] && strings.HasPrefix(key, prefix) {
			return key[len(prefix):], true
		}
	}
	return key, false
}
