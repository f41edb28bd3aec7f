package once

import (
	"strconv"

	"coordd/commands/core"
	"coordd/internal/slots"
	"coordd/store"
)

// SlotState copies all sessions with any slots: what a session has acknowledged counts for every
// slot, and its other records are few. Those that a group does not need expire there.
var SlotState = core.SlotState{Name: "once", Export: exportSessions, Import: importSessions}

// exportHead is the number of fields before a session's records: key, acked and their number.
const exportHead = 3

func exportSessions(view *store.Tx, _ *slots.Set) (data []string) {
	db := view.On(store.Once)
	idle, _ := db.ZSet(idleKey)
	idle.Range(0, idle.Len(), func(key string, _ float64) bool {
		s := load(db, key)
		data = append(data, key, strconv.FormatUint(s.acked, 10), strconv.Itoa(s.records()))
		s.list.Range(0, s.records(), func(record string) bool {
			data = append(data, record)
			return true
		})
		return true
	})
	return data
}

// importSessions merges sessions into the group's own. The move counts as their use, because
// groups have different lease clocks.
func importSessions(tx *store.Tx, _ *slots.Set, data []string) {
	for len(data) > 0 {
		acked, _ := core.ParseInt(data[1])
		records, _ := core.ParseInt(data[2])
		update(tx.On(store.Once), data[0], uint64(acked), tx.Clocks().LeaseTime(), data[exportHead:][:records]...)
		data = data[exportHead+records:]
	}
}
