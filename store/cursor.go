package store

import (
	"coordd/internal/features"
	"coordd/store/internal/trie"
)

// Lua prints 14 digits and a position has 16, so from features.V2 on a client's cursor is
// only the leading bits of a position. A larger number is still read as a position, so
// that a scan continues across the upgrade.
const (
	cursorBits  = 36
	cursorShift = trie.PositionBits - cursorBits
)

// CursorOf returns the cursor that clients are given for a position of Tx.Scan.
func CursorOf(position uint64, featureVersion int) uint64 {
	if featureVersion < features.V2 {
		return position
	}
	return position >> cursorShift
}

// PositionOf returns the first position that a client's cursor stands for.
func PositionOf(cursor uint64, featureVersion int) uint64 {
	if featureVersion < features.V2 || cursor >= 1<<cursorBits {
		return cursor
	}
	return cursor << cursorShift
}
