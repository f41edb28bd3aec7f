package script

import (
	"slices"

	"coordd/commands/core"
	"coordd/internal/slots"
	"coordd/store"
)

// SCRIPT and FUNCTION commands reach every group that serves a slot. So a group that gains its
// first slots takes everything from the source, and any other only the scripts that it lacks.
// The copy is as of the release: a later command does not cover those slots, and is repeated at
// the destination.
var slotState = core.SlotState{Name: "scripts", Release: releaseScripts, Export: exportScripts, Import: importScripts, Purge: purgeScripts}

var movedKeys = []string{scriptsKey, functionsKey, namesKey, evaluatedKey, orderKey}

const releasedPrefix = "released "

func releaseScripts(tx *store.Tx, _ *slots.Set) {
	system := tx.On(store.System)
	for _, key := range movedKeys {
		system.CopyTo(system, key, releasedPrefix+key)
	}
}

// exportScripts returns triples of key, field and value.
func exportScripts(view *store.Tx, _ *slots.Set) (data []string) {
	system := view.On(store.System)
	for _, key := range []string{scriptsKey, functionsKey, namesKey} {
		open(system.Hash(releasedPrefix + key)).Each(func(name, text string) bool {
			data = append(data, key, name, text)
			return true
		})
	}
	order := open(system.List(releasedPrefix + orderKey))
	order.Range(0, order.Len(), func(sha string) bool {
		body, _ := field(system, releasedPrefix+evaluatedKey, sha)
		data = append(data, evaluatedKey, sha, body)
		return true
	})
	return data
}

func importScripts(tx *store.Tx, gained *slots.Set, data []string) {
	system := tx.On(store.System)
	served, _ := tx.Slots().Served()
	wasIdle := *served == *gained
	if wasIdle {
		forget(system)
		flushLibraries(system)
	}
	for triple := range slices.Chunk(data, 3) {
		switch key, name, text := triple[0], triple[1], triple[2]; {
		case key == evaluatedKey:
			keep(system, name, text)
		case key == scriptsKey || wasIdle:
			open(system.MakeHash(key)).Put(name, text)
		}
	}
}

func purgeScripts(tx *store.Tx, _ *slots.Set, _ uint64) uint64 {
	for _, key := range movedKeys {
		tx.On(store.System).Delete(releasedPrefix + key)
	}
	return 0
}
