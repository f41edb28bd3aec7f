// Package reshard drives slot migration until the slot map is the ring of a given size.
//
// The Plan in the registry names one Move at a time. The leader of its source group executes
// it with package move, and any later leader can repeat it from the state of the two groups.
package reshard

import (
	"encoding/json"

	"coordd/internal/reshardplan"
	"coordd/ring"
)

// RegistryName is where the registry holds the latest Plan, as JSON.
const RegistryName = "reshard"

// Plan is the registry value.
type Plan = reshardplan.Plan

// Move is one step of a Plan.
type Move = reshardplan.Move

// Parse decodes a registry value, which may be empty.
func Parse(value string) (p Plan, err error) {
	if value != "" {
		err = json.Unmarshal([]byte(value), &p)
	}
	return p, err
}

// Moves returns what turns current into the ring of that many groups, ordered by destination
// so that new groups fill in order.
func Moves(current ring.Ring, groups int) []Move {
	target := ring.New(groups)
	owned := make([]ring.SlotSet, current.Groups()+1)
	for group := range owned {
		owned[group] = current.SlotsOf(group)
	}
	moves := []Move{}
	for to := 1; to <= groups; to++ {
		wanted := target.SlotsOf(to)
		for from := range owned {
			if slots := owned[from].Intersect(wanted); from != to && slots.Len() > 0 {
				moves = append(moves, Move{From: from, To: to, Slots: slots})
			}
		}
	}
	return moves
}

// advance selects the next move, if any, for the slot map after the previous one.
func advance(p *Plan, current ring.Ring) {
	moves, left := Moves(current, p.Groups), 0
	for _, m := range moves {
		left += m.Slots.Len()
	}
	p.TotalSlots, p.Error = max(p.TotalSlots, left), ""
	p.Move, p.MovedSlots, p.Cancelled = nil, p.TotalSlots-left, p.Cancelled && left > 0
	if left > 0 && !p.Cancelled {
		p.Move, p.MoveID = &moves[0], p.MoveID+1
	}
}
