package session

import (
	"coordd/commands"
	"coordd/ring"
)

// nextSlotV1 returns the slot that SCAN visits next at feature version 1, or ring.Slots.
// It finishes one group before the next, and takes groups in the order of their first slots.
func (l *layout) nextSlotV1(slot uint16) uint16 {
	group := l.Owner(slot)
	for slot++; slot < ring.Slots; slot++ {
		if l.Owner(slot) == group {
			return slot
		}
	}
	var seen commands.GroupSet
	for slot = 0; slot < ring.Slots && (!seen.Has(group) || seen.Has(l.Owner(slot))); slot++ {
		seen |= 1 << l.Owner(slot)
	}
	return slot
}
