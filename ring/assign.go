package ring

import (
	"fmt"
	"slices"

	"coordd/internal/slots"
)

// SlotSet is a set of slots.
type SlotSet = slots.Set

// SlotsOf returns the slots that a group owns.
func (r Ring) SlotsOf(group int) (s SlotSet) {
	for slot, owner := range r.owners {
		if int(owner) == group {
			s.Add(uint16(slot))
		}
	}
	return s
}

// Assign returns a Ring in which group owns s. Its Groups is the highest group with a slot,
// so a lower one may have none.
func (r Ring) Assign(s SlotSet, group int) Ring {
	owners := *r.owners
	for slot := range uint16(Slots) {
		if s.Has(slot) {
			owners[slot] = uint8(group)
		}
	}
	return Ring{owners: &owners, groups: int(slices.Max(owners[:]))}
}

// FromRanges is the inverse of Ranges.
func FromRanges(ranges []Range) (Ring, error) {
	var owners [Slots]uint8
	next := 0
	for _, r := range ranges {
		if int(r.From) != next || r.To < r.From || r.To >= Slots || r.Group < 1 || r.Group > MaxGroups {
			return Ring{}, fmt.Errorf("invalid slot range %d-%d of group %d", r.From, r.To, r.Group)
		}
		for ; next <= int(r.To); next++ {
			owners[next] = uint8(r.Group)
		}
	}
	if next != Slots {
		return Ring{}, fmt.Errorf("slot %d has no owner", next)
	}
	return Ring{owners: &owners, groups: int(slices.Max(owners[:]))}, nil
}
