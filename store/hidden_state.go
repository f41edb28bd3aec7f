package store

import (
	"strings"

	"coordd/internal/features"
	"coordd/internal/hiddenkey"
)

// Prefixes of keys in a Reserved database. They are part of the snapshot format.
const (
	ItemsPrefix    = "i" // followed by the key of a list
	TriesPrefix    = "t" // likewise
	SchedulePrefix = "s" // likewise
	ReturnedPrefix = "r" // likewise
	DeadPrefix     = "d" // likewise
	RecordsPrefix  = "f" // followed by any key
	DrainsPrefix   = "o" // followed by the key of a pool; a hash by member
	AbsencesPrefix = "a" // likewise
	JobIDsPrefix   = "j" // followed by the key of a list
	FlowPrefix     = "l" // likewise
)

// hiddenKinds has a row for each kind of key in a Reserved database, and testdata/hidden_state.txt a sample
// of each. All kinds are in snapshots and backups, and are flushed and swapped with their whole database.
//
// The order of the rows gives the positions of keyParts, which are in logs. So a new row goes last.
var hiddenKinds = []hiddenKind{
	{prefix: ItemsPrefix, owner: ownedByKey, traits: attachable | delaysReads | delaysDeadLetterReads},
	{prefix: TriesPrefix, owner: ownedByKey, traits: attachable},
	{prefix: SchedulePrefix, owner: ownedByKey, traits: countsAsData | delaysReads},
	{prefix: recordPrefix, owner: recordOfKey},
	{prefix: reservedRecordPrefix, owner: recordOfHiddenKey},
	{prefix: hiddenkey.UndoPrefix, owner: ownedByGroup},
	{prefix: hiddenkey.QueueRegistry, owner: ownedByGroup},
	{prefix: ReturnedPrefix, owner: ownedByKey, traits: countsAsData, since: features.V7},
	{prefix: DeadPrefix, owner: ownedByKey, traits: countsAsData, since: features.V7},
	{prefix: RecordsPrefix, owner: ownedByKey, traits: countsAsData, since: features.V7},
	{prefix: DrainsPrefix, owner: ownedByKey, since: features.V7},
	{prefix: AbsencesPrefix, owner: ownedByKey, traits: countsAsData, since: features.V7},
	{prefix: AbsenceIndex, owner: ownedByGroup, traits: countsAsData}, // and the indexes that begin with it
	{prefix: hiddenkey.FailureIndex, owner: ownedByGroup, traits: countsAsData},
	{prefix: permitsPrefix, owner: ownedByKey, since: features.V9},
	{prefix: JobIDsPrefix, owner: ownedByKey, traits: countsAsData, since: features.V9},
	{prefix: FlowPrefix, owner: ownedByKey, since: features.V9},
}

// hiddenKind describes the keys of a Reserved database that begin with a prefix.
type hiddenKind struct {
	prefix string // must not begin with that of another kind
	owner  hiddenOwner
	traits hiddenTraits
	since  int // the feature version from which it is among the parts of its key; 0 for all versions
}

// hiddenOwner says what a hidden key belongs to. One that belongs to a client's key moves with that key's slot,
// and a transaction across groups holds and copies the two together.
type hiddenOwner uint8

const (
	// ownedByKey is for a prefix that is followed by a client's key.
	ownedByKey hiddenOwner = iota + 1
	// ownedByGroup is for keys that the store neither moves, holds nor copies. Their feature may move or copy
	// what is in them, with a core.SlotState or KeyState. A flush or swap of only some slots leaves them,
	// except for the index of OnReservedKey.
	ownedByGroup
	// recordOfKey is for the attachments of a client's key, which follows the prefix.
	recordOfKey
	// recordOfHiddenKey is for the attachments of an attachable hidden key, which follows the prefix.
	// Both belong to the same client's key.
	recordOfHiddenKey
)

type hiddenTraits uint8

const (
	// countsAsData leaves a kind out of Meter.Coordination.
	countsAsData hiddenTraits = 1 << iota
	// delaysReads is for a kind whose expiry pushes items to its list. Reads of that list wait while it is due.
	delaysReads
	// delaysDeadLetterReads is the same for the dead-letter list of its list.
	delaysDeadLetterReads
	// attachable is for a hash whose fields can be attached to leases. Its record is a part of the key too.
	attachable
)

// These derive from hiddenKinds once, because hot paths read them.
var (
	keyOwnedPrefixes       = prefixesOwnedBy(ownedByKey)
	dataPrefixes           = prefixesWith(countsAsData)
	listSourcePrefixes     = prefixesWith(delaysReads)
	deadListSourcePrefixes = prefixesWith(delaysDeadLetterReads)
	keyParts               = layOutParts()
)

func prefixesOwnedBy(owner hiddenOwner) (prefixes []string) {
	for _, kind := range hiddenKinds {
		if kind.owner == owner {
			prefixes = append(prefixes, kind.prefix)
		}
	}
	return prefixes
}

func prefixesWith(trait hiddenTraits) (prefixes []string) {
	for _, kind := range hiddenKinds {
		if kind.traits&trait != 0 {
			prefixes = append(prefixes, kind.prefix)
		}
	}
	return prefixes
}

// partLayout describes one keyPart of every key.
type partLayout struct {
	prefix   string // in the Reserved database; "" for the client's key itself
	isRecord bool
	since    int // feature version
}

// layOutParts puts the client's key after its record of attachments, and an attachable kind before its own.
func layOutParts() (parts []partLayout) {
	for _, kind := range hiddenKinds {
		switch kind.owner {
		case ownedByKey:
			parts = append(parts, partLayout{prefix: kind.prefix, since: kind.since})
		case recordOfKey:
			parts = append(parts, partLayout{prefix: kind.prefix, isRecord: true, since: kind.since}, partLayout{})
		}
		if kind.traits&attachable != 0 {
			parts = append(parts, partLayout{prefix: reservedRecordPrefix + kind.prefix, isRecord: true, since: kind.since})
		}
	}
	return parts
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
