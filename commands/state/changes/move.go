package changes

import (
	"coordd/commands/core"
	"coordd/internal/slots"
	"coordd/store"
)

// slotState moves pinned watches with their history, and registers the others at the destination.
// From feature version 3 on, the store copies the records ahead of the pause.
var slotState = core.SlotState{Name: "changes", Detach: detachWatches, Export: exportWatches, Import: importWatches, Purge: purgeWatches}

// exportHead is the length of an exported floor and number of records.
const exportHead = 16

// gainedKey in store.System exists once a group that was created without slots has gained some.
const gainedKey = "changes.gained"

func hasHadSlots(tx *store.Tx) bool {
	return tx.Slots().HadInitial() || tx.On(store.System).Type(gainedKey) != store.NoneType
}

// detachWatches moves the pinned watches of slots to the outbox. The store takes their records next.
func detachWatches(tx *store.Tx, set *slots.Set) {
	h := historyOf(tx)
	if !h.hasSummaries() {
		return
	}
	tx.Done()
	if tx.HasChanges() {
		commit(tx)
	}
	var moving []store.Watch
	tx.Watches().Range(0, tx.Watches().Len(), func(name string, _ float64) bool {
		if w, _ := store.ParseWatch(name); w.Pinned() && set.Has(tx.SlotOf(w.Key)) {
			moving = append(moving, w)
		}
		return true
	})
	bytes := h.bytes()
	outbox, _ := h.tx.MakeList(outboxKey)
	for _, w := range moving {
		name := w.Name()
		s := h.summary(name)
		outbox.PushBack(name)
		outbox.PushBack(s.encode())
		bytes -= s.size
		h.fileOldest(name, nil, 0)
		h.tx.RemoveWatch(w)
		h.tx.Delete(floorPrefix + name)
	}
	h.setBytes(bytes)
}

// attach registers a watch whose records the store has moved. maintain applies the limits to them.
func (h history) attach(w store.Watch, s summary) {
	name := w.Name()
	records := h.list(historyPrefix + name)
	h.renew(w)
	h.setSummary(name, s)
	h.fileOldest(name, records, s.offset)
	h.setBytes(h.bytes() + s.size)
	h.tx.Alarm().Set(h.tx.Clocks().LeaseTime() + 1)
}

// exportWatches returns the group and its revision, then for each watch its name, its floor with the
// number of its records, and those records with times relative to now. A watch in the outbox has
// no records, and its summary, with an offset relative to now, follows their number.
func exportWatches(view *store.Tx, set *slots.Set) []string {
	h, watches := historyOf(view), view.Watches()
	data := []string{numbers(uint64(view.Slots().Group()), view.Changes())}
	watches.Range(0, watches.Len(), func(name string, _ float64) bool {
		switch w, _ := store.ParseWatch(name); {
		case !w.Pinned():
			data = append(data, name, numbers(0, 0))
		case set.Has(view.SlotOf(w.Key)):
			data = append(data, name, numbers(h.floor(name), uint64(h.list(historyPrefix+name).Len())))
			h.after(name, 0, func(record string) bool {
				data = append(data, shifted(record, -view.Clocks().LeaseTime()))
				return true
			})
		}
		return true
	})
	outbox := h.list(outboxKey)
	for i := 0; i < outbox.Len(); i += 2 {
		s := parseSummary(outbox.At(i + 1))
		s.offset -= view.Clocks().LeaseTime()
		data = append(data, outbox.At(i), numbers(s.floor, 0)+s.encode())
	}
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
		switch w, _ := store.ParseWatch(name); {
		case len(data[1]) > exportHead:
			s := parseSummary(data[1][exportHead:])
			s.offset += tx.Clocks().LeaseTime()
			h.attach(w, s)
		case w.Pinned():
			h.keep(w, 0)
			h.restart(name, numberAt(data[1], 0))
		default:
			h.keep(w, floor)
			h.add(name, numbers(revision, 0, uint64(tx.Clocks().LeaseTime()))+source, limits)
		}
		for _, record := range records {
			h.add(name, shifted(record, tx.Clocks().LeaseTime()), limits)
		}
		data = data[2+len(records):]
	}
}

func purgeWatches(tx *store.Tx, set *slots.Set, cursor uint64) (next uint64) {
	historyOf(tx).tx.Delete(outboxKey)
	var moved []string
	next = tx.Watches().Scan(cursor, maintainBudget, func(name string, _ float64) {
		if w, _ := store.ParseWatch(name); w.Pinned() && set.Has(tx.SlotOf(w.Key)) {
			moved = append(moved, name)
		}
	})
	for _, name := range moved {
		historyOf(tx).drop(name)
	}
	return next
}
