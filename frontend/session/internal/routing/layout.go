// Package routing finds the group for a command, and follows slot migration.
//
// The slot map is only a hint: a group refuses commands for slots that it does not serve. A
// Router therefore keeps one Layout while a queue of commands is routed, so that all commands on
// a slot reach one group in order, and takes a newer one after a refusal.
package routing

import (
	"math/bits"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/frontend/shard"
	"coordd/internal/slots"
	"coordd/ring"
)

// CrossSlot is the error for keys that must be in one group and are not.
const CrossSlot = "CROSSSLOT Keys in request don't hash to the same slot"

// NoGroup is the group of a command without keys.
const NoGroup = -1

// Layout is a slot map with what routing derives from it. It is immutable.
type Layout struct {
	*shard.Map
	Owned  []slots.Set   // by group
	Texts  []string      // Owned, as command arguments
	Active core.GroupSet // the groups that own slots
	First  int           // the lowest of them
	Sole   bool          // there is only one
}

func newLayout(m *shard.Map) *Layout {
	l := &Layout{Map: m, Owned: make([]slots.Set, m.Groups)}
	for slot := range uint16(slots.Count) {
		l.Owned[m.Owner(slot)].Add(slot)
		l.Active |= 1 << m.Owner(slot)
	}
	for g := range l.Owned {
		l.Texts = append(l.Texts, l.Owned[g].String())
	}
	l.First, l.Sole = Lowest(l.Active), bits.OnesCount64(uint64(l.Active)) == 1
	return l
}

// Lowest returns the first group of a set, or 64 if it is empty.
func Lowest(groups core.GroupSet) int { return bits.TrailingZeros64(uint64(groups)) }

// SlotsOf returns the slots that groups own.
func (l *Layout) SlotsOf(groups core.GroupSet) (set slots.Set) {
	for g := range l.Owned {
		if groups.Has(g) {
			set = set.Union(l.Owned[g])
		}
	}
	return set
}

// GroupOfKey returns the group that owns a key.
func (l *Layout) GroupOfKey(key string) int {
	if l.Sole {
		return l.First
	}
	return l.Owner(ring.SlotOf(key))
}

// GroupOfKeys finds the group that owns all keys of a command, including those that SORT
// looks up. They must be in group, unless that is NoGroup.
func (l *Layout) GroupOfKeys(group int, spec *core.Spec, args []string) (_ int, one bool) {
	if l.Sole {
		return l.First, true
	}
	for i := range spec.Keys.In(args) {
		g := l.GroupOfKey(args[i])
		if group != NoGroup && g != group {
			return 0, false
		}
		group = g
	}
	for _, p := range commands.SortPatterns(spec, args) {
		if slot, one := ring.SlotOfPattern(p); !one || l.Owner(slot) != group {
			return 0, false
		}
	}
	return group, true
}

// SpansGroups reports whether a command can be part of a transaction only while one group
// owns every slot.
func SpansGroups(spec *core.Spec) bool {
	return spec.Data != nil && (spec.Flags&core.AllShards != 0 || spec.Is(trait.Scan|trait.PerChannel) || VisitsGroups(spec))
}

// VisitsGroups reports whether a read visits one group after another, and so cannot be part of a
// transaction across groups.
func VisitsGroups(spec *core.Spec) bool {
	return spec.Is(trait.Listing) || spec.Is(trait.FollowsLease) && spec.Flags&core.Read != 0
}
