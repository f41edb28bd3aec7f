package fence

import (
	"slices"
	"strconv"
	"strings"

	"coordd/commands/core"
	"coordd/internal/slots"
	"coordd/store"
)

// SlotState moves each record with the slot of its lock.
var SlotState = core.SlotState{Name: "fences", Export: exportRecords, Import: importRecords, Purge: purgeRecords}

const (
	scanningActive = 1 << 63 // in a cursor of scanSlots: the released records are done
	moveBatch      = 1024
)

// scanSlots returns the keys and tokens of one page of records. The released ones come first,
// because eviction can make them active meanwhile.
func (r fenceRecords) scanSlots(set *slots.Set, cursor uint64) (pairs []string, next uint64) {
	moves := func(key string) bool {
		_, name, _ := strings.Cut(key, ":")
		return set.Has(r.tx.SlotOf(name))
	}
	if cursor < scanningActive {
		next = mustFence(r.tx.Hash(releasedFencesKey)).Scan(cursor, moveBatch, func(key, token string) {
			if moves(key) {
				pairs = append(pairs, key, token)
			}
		})
		if next != 0 {
			return pairs, next
		}
		cursor = scanningActive
	}
	next = r.tx.Scan(cursor-scanningActive, moveBatch, func(key string, t store.Type) {
		if t == store.StringType && moves(key) {
			token, _ := fenceString(r.tx, key)
			pairs = append(pairs, key, token)
		}
	})
	if next != 0 {
		next += scanningActive
	}
	return pairs, next
}

func exportRecords(view *store.Tx, set *slots.Set) (data []string) {
	for cursor := uint64(0); ; {
		pairs, next := fenceRecordsOf(view).scanSlots(set, cursor)
		for pair := range slices.Chunk(pairs, 2) {
			if fenceNumber(pair[1], true) <= view.LastToken() { // else left by feature version 1
				data = append(data, pair...)
			}
		}
		if cursor = next; cursor == 0 {
			return data
		}
	}
}

// importRecords adds all records as active, which is cheapest. A sweep finds the released ones.
func importRecords(tx *store.Tx, _ *slots.Set, data []string) {
	for pair := range slices.Chunk(data, 2) {
		tx.On(store.Fences).Set(pair[0], pair[1])
	}
	if len(data) > 0 {
		tx.On(store.System).Delete(fenceSweptKey)
	}
}

func purgeRecords(tx *store.Tx, set *slots.Set, cursor uint64) uint64 {
	r := fenceRecordsOf(tx)
	pairs, next := r.scanSlots(set, cursor)
	for pair := range slices.Chunk(pairs, 2) {
		if !r.tx.Delete(pair[0]) {
			r.removeReleased(pair[0])
		}
	}
	return next
}

// KeyState copies the record of one lock. Like a moved one it becomes active, until the end of the
// step finds the lock released.
var KeyState = core.KeyState{
	Name: "fence", Kind: store.NeedsKey,
	Export: func(tx *store.Tx, name string) string {
		if token := fenceRecordsOf(tx).token(fenceKey(tx.DB(), name)); token != 0 {
			return strconv.FormatUint(token, 10)
		}
		return ""
	},
	Import: func(tx *store.Tx, name, token string) {
		fenceRecordsOf(tx).activate(fenceKey(tx.DB(), name), fenceNumber(token, true))
	},
}
