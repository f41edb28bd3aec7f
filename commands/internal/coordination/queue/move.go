package queue

import (
	"slices"
	"strconv"
	"strings"

	"coordd/commands/core"
	"coordd/internal/features"
	"coordd/internal/hiddenkey"
	"coordd/internal/slots"
	"coordd/store"
)

// MoveWithLists makes reservations, delivery counts, failures and scheduled items move with the slot of their list.
func MoveWithLists(s *store.Store) { s.OnReservedKey(hiddenkey.ListOf, registryKey) }

// SlotState moves the entries of the queue registry.
var SlotState = core.SlotState{Name: "queues", Release: releaseNames, Export: exportNames, Import: importNames, Purge: purgeNames}

// releasedKey in store.System lists the database and name of each queue in released slots. From feature version 7,
// its registration follows the database, after a space.
const releasedKey = "released queues"

func releaseNames(tx *store.Tx, set *slots.Set) {
	released, _ := tx.On(store.System).MakeList(releasedKey)
	for db := range store.Databases {
		var moving []string
		names, _ := tx.On(db).Reserved().MakeHash(registryKey)
		names.Each(func(list, _ string) bool {
			if set.Has(tx.SlotOf(list)) {
				moving = append(moving, list)
			}
			return true
		})
		for _, list := range moving {
			head := strconv.Itoa(db)
			if tx.FeatureVersion() >= features.V7 {
				text, _ := names.Get(list)
				head += " " + text
			}
			names.Remove(list)
			released.PushBack(head)
			released.PushBack(list)
		}
	}
}

func exportNames(view *store.Tx, _ *slots.Set) (data []string) {
	released, _ := view.On(store.System).List(releasedKey)
	released.Range(0, released.Len(), func(v string) bool {
		data = append(data, v)
		return true
	})
	return data
}

func importNames(tx *store.Tx, _ *slots.Set, data []string) {
	for pair := range slices.Chunk(data, 2) {
		number, text, _ := strings.Cut(pair[0], " ")
		db, _ := strconv.Atoi(number)
		importRegistration(tx.On(db), pair[1], text)
	}
}

func purgeNames(tx *store.Tx, _ *slots.Set, _ uint64) uint64 {
	tx.On(store.System).Delete(releasedKey)
	return 0
}
