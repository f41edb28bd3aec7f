package lease

import (
	"slices"
	"strconv"

	"coordd/commands/core"
	"coordd/internal/slots"
	"coordd/store"
)

// slotState moves each lease with the slot of its ID. Its TTL does not run in between. The store
// moves attachments with their keys and, from feature version 3 on, the leases too. The outbox is
// empty then, unless the slots were released before.
var slotState = core.SlotState{Name: "leases", Release: releaseSlots, Export: exportOutbox, Import: importLeases, Purge: purgeOutbox}

func releaseSlots(tx *store.Tx, set *slots.Set) {
	if !hasDueSet(tx) {
		return
	}
	leases := tx.On(store.Leases)
	due := dueSet(tx)
	var moving []string
	due.Range(0, due.Len(), func(id string, _ float64) bool {
		if set.Has(tx.SlotOf(id)) {
			moving = append(moving, id)
		}
		return true
	})
	outbox, _ := leases.MakeList(outboxKey)
	for _, id := range moving {
		text, _, _ := leases.Get(id)
		outbox.PushBack(id)
		outbox.PushBack(text)
		outbox.PushBack(strconv.FormatInt(timeLeft(tx, id), 10))
		forget(tx, id)
	}
}

func exportOutbox(view *store.Tx, _ *slots.Set) (data []string) {
	outbox, _ := view.On(store.Leases).List(outboxKey)
	outbox.Range(0, outbox.Len(), func(v string) bool {
		data = append(data, v)
		return true
	})
	return data
}

func importLeases(tx *store.Tx, _ *slots.Set, data []string) {
	for f := range slices.Chunk(data, 3) {
		left, _ := core.ParseInt(f[2])
		tx.On(store.Leases).Set(f[0], f[1])
		schedule(tx, f[0], left)
	}
	if _, at := tx.LeaseDeadlines().First(); at != 0 {
		tx.On(store.Leases).Alarm().Set(max(at, tx.Clocks().LeaseTime()+1))
	}
}

func purgeOutbox(tx *store.Tx, _ *slots.Set, _ uint64) (next uint64) {
	tx.On(store.Leases).Delete(outboxKey)
	return 0
}
