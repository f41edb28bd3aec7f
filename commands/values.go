package commands

import (
	"coordd/commands/internal/coordination/fence"
	"coordd/commands/internal/coordination/queue"
	"coordd/commands/internal/datatype/keyspace"
	"coordd/store"
	"coordd/store/rdb"
)

// ValueAt returns the value that DUMP would serialize, or false for a lock or a missing key.
func ValueAt(tx *store.Tx, key string) (rdb.Value, bool) { return keyspace.ValueAt(tx, key) }

// PutValue stores a valid value at a key that does not exist.
func PutValue(tx *store.Tx, key string, v *rdb.Value) { keyspace.PutValue(tx, key, v) }

// HasMemberState reports whether a set or sorted set has member TTLs or DOWN marks.
func HasMemberState(tx *store.Tx, key string) bool { return keyspace.HasMemberState(tx, key) }

// ScheduledLists returns the lists of a database that have scheduled items.
func ScheduledLists(tx *store.Tx) []string { return queue.ScheduledLists(tx) }

// HiddenItems returns the reserved and delayed items of a database by list, in the order
// in which to append them.
func HiddenItems(tx *store.Tx) map[string][]string { return queue.HiddenItems(tx) }

// FenceRecordCount returns how many lock names FENCE remembers.
func FenceRecordCount(tx *store.Tx) int { return fence.RecordCount(tx) }
