package core

import (
	"slices"

	"coordd/internal/features"
	"coordd/store"
)

// Some writes add data although Redis does not mark them DenyOOM.
//
// A full node accepts them, so that consumers can drain it. Once they have used up the headroom
// above maxmemory, the node logs HeadroomFull with each write. Their handlers then refuse
// the calls that would add something, before any change, and still run all others.

// OutOfHeadroom reports whether the running command must add nothing.
func OutOfHeadroom(tx *store.Tx) bool {
	return ShortageOf(tx)&HeadroomFull != 0 && tx.FeatureVersion() >= features.V4
}

// RefusesConsumer is for a command that creates its consumer, and may add pending entries.
func RefusesConsumer(tx *store.Tx, s *store.Stream, group, consumer string, addsPending bool) bool {
	return OutOfHeadroom(tx) && (addsPending || s.Group(group).Consumer(consumer) == nil)
}

// RefusesFieldTTLs is for a command that gives the fields of a hash a deadline (Unix ms).
func RefusesFieldTTLs(tx *store.Tx, key string, fields []string, deadline int64) bool {
	if !OutOfHeadroom(tx) || deadline <= tx.Now() {
		return false
	}
	h, _ := tx.Hash(key)
	return slices.ContainsFunc(fields, func(field string) bool {
		_, found := h.Get(field)
		return found && h.MemberDeadline(field) == 0
	})
}
