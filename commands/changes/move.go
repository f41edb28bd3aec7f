package changes

import (
	"coordd/commands"
	"coordd/internal/slots"
	"coordd/store"
)

// slotState moves pinned watches with their history, and registers the others at the destination.
var slotState = commands.SlotState{Name: "changes", Export: exportWatches, Import: importWatches, Purge: purgeWatches}

// gainedKey in store.System exists once a group that was created without slots has gained some.
const gainedKey = "changes.gained"

func hasHadSlots(tx *store.Tx) bool {
	return tx.HadInitialSlots() || tx.On(store.System).Type(gainedKey) != store.NoneType
}

// exportWatches returns the group and its revision, then for each watch its name, its floor with the
// number of its records, and those records with times relative to now.
func exportWatches(view *store.Tx, set *slots.Set) []string {
	h, watches := historyOf(view), view.Watches()
	data := []string{numbers(uint64(view.Group()), view.Changes())}
	watches.Range(0, watches.Len(), func(name string, _ float64) bool {
		switch w, _ := store.ParseWatch(name); {
		case !pinned(w):
			data = append(data, name, numbers(0, 0))
		case set.Has(view.SlotOf(w.Key)):
			data = append(data, name, numbers(h.floor(name), uint64(h.list(historyPrefix+name).Len())))
			h.after(name, 0, func(record string) bool {
				data = append(data, shifted(record, -view.LeaseTime()))
				return true
			})
		}
		return true
	})
	return data
}

func importWatches(tx *store.Tx, _ *slots.Set, data []string) {
	if len(data) == 0 { // logged before there were watches
		return
	}
	h, limits, source, revision := historyOf(tx), limitsOf(tx), data[0], tx.NextRevision()
	floor := tx.Changes()
	if !hasHadSlots(tx) {
		floor = 0 // where cursors from before this group are
		tx.On(store.System).Set(gainedKey, "")
	}
	for data = data[1:]; len(data) > 0; {
		name, records := data[0], data[2:2+numberAt(data[1], 1)]
		if w, _ := store.ParseWatch(name); pinned(w) {
			h.keep(w, 0)
			h.restart(name, numberAt(data[1], 0))
		} else {
			h.keep(w, floor)
			h.add(name, numbers(revision, 0, uint64(tx.LeaseTime()))+source, limits)
		}
		for _, record := range records {
			h.add(name, shifted(record, tx.LeaseTime()), limits)
		}
		data = data[2+len(records):]
	}
}

func purgeWatches(tx *store.Tx, set *slots.Set, cursor uint64) (next uint64) {
	var moved []string
	next = tx.Watches().Scan(cursor, maintainBudget, func(name string, _ float64) {
		if w, _ := store.ParseWatch(name); pinned(w) && set.Has(tx.SlotOf(w.Key)) {
			moved = append(moved, name)
		}
	})
	for _, name := range moved {
		historyOf(tx).drop(name)
	}
	return next
}
