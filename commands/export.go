package commands

import (
	"coordd/commands/internal/datatype/keyspace"
	"coordd/commands/internal/handler"
	"coordd/internal/rdb"
	"coordd/store"
)

// ValueAt returns the value that DUMP would serialize, or false for a lock or a missing key.
func ValueAt(tx *store.Tx, key string) (rdb.Value, bool) { return keyspace.ValueAt(tx, key) }

// PutValue stores a valid value at a key that does not exist.
func PutValue(tx *store.Tx, key string, v *rdb.Value) { keyspace.PutValue(tx, key, v) }

// HasMemberState reports whether a set or sorted set has member TTLs or DOWN marks.
func HasMemberState(tx *store.Tx, key string) bool { return keyspace.HasMemberState(tx, key) }

// ScanPage visits one page of a database's keys, with the cursors of SCAN.
func ScanPage(tx *store.Tx, cursor uint64, count int, visit func(key string, t store.Type)) (next uint64) {
	return handler.ScanPage(tx, handler.ScanOptions{Cursor: cursor, Count: count}, tx.Scan, visit)
}
