package block

import (
	"iter"

	"coordd/commands"
	"coordd/internal/slots"
	"coordd/resp"
	"coordd/ring"
	"coordd/store"
)

// KeySlots yields the slots of a command's keys.
func KeySlots(table *commands.Table, args []string) iter.Seq[uint16] {
	args = commands.DecodeRequest(args).Leased
	return func(yield func(uint16) bool) {
		spec := table.Lookup(args[0])
		if spec == nil {
			return
		}
		for i := range spec.Keys.In(args) {
			if !yield(ring.SlotOf(args[i])) {
				return
			}
		}
	}
}

// HomeSlot is the slot of a command's first key. A client's record is always in the group
// that serves this slot, so that group alone can say that there is none.
func HomeSlot(table *commands.Table, args []string) uint16 {
	for slot := range KeySlots(table, args) {
		return slot
	}
	return 0
}

func (s *serving) servesKeys(w *waiter) bool {
	args := commands.DecodeRequest(w.args).Leased
	spec := s.table.Lookup(args[0])
	return spec == nil || commands.Serves(s.root, spec, args)
}

// servedSlots replies with the group's slots, or OK if it has never been resharded.
func servedSlots(tx *store.Tx) resp.Reply {
	if set, restricted := tx.Slots().Served(); restricted {
		return resp.Bulk(set.String())
	}
	return resp.OK
}

// parseSlots returns the set of a servedSlots reply, or nil.
func parseSlots(reply resp.Reply) *slots.Set {
	if reply.Kind != resp.BulkKind {
		return nil
	}
	set, err := slots.Parse(reply.Str)
	if err != nil {
		panic("waiters: corrupt slot set: " + err.Error())
	}
	return &set
}
