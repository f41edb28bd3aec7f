// Package headroom limits the writes that add data although Redis does not mark them DenyOOM.
//
// A full node accepts them, so that consumers can drain it. Once they have used up the headroom
// above maxmemory, the node logs core.HeadroomFull with each write. Their handlers then refuse
// the calls that would add something, before any change, and still run all others.
package headroom

import (
	"slices"

	"coordd/commands/internal/core"
	"coordd/store"
)

// Exhausted reports whether the running command must add nothing.
func Exhausted(tx *store.Tx) bool {
	return core.ShortageOf(tx)&core.HeadroomFull != 0 && tx.FeatureVersion() >= store.FeatureV4
}

// RefusesConsumer is for a command that creates its consumer, and may add pending entries.
func RefusesConsumer(tx *store.Tx, s *store.Stream, group, consumer string, addsPending bool) bool {
	return Exhausted(tx) && (addsPending || s.Group(group).Consumer(consumer) == nil)
}

// RefusesFieldTTLs is for a command that gives the fields of a hash a deadline (Unix ms).
func RefusesFieldTTLs(tx *store.Tx, key string, fields []string, deadline int64) bool {
	if !Exhausted(tx) || deadline <= tx.Now() {
		return false
	}
	h, _ := tx.Hash(key)
	return slices.ContainsFunc(fields, func(field string) bool {
		_, found := h.Get(field)
		return found && h.MemberDeadline(field) == 0
	})
}
