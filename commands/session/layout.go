package session

import (
	"math/bits"

	"coordd/commands"
	"coordd/commands/shard"
	"coordd/internal/slots"
	"coordd/ring"
)

// layout is a slot map with what routing derives from it. It is immutable.
type layout struct {
	*shard.Map
	owned  []slots.Set       // by group
	texts  []string          // owned, as command arguments
	active commands.GroupSet // the groups that own slots
	first  int               // the lowest of them
	sole   bool              // there is only one
}

// cluster returns Cluster, or its equivalent made of Groups and Owner.
func (c *Config) cluster() shard.Cluster {
	if c.Cluster != nil {
		return c.Cluster
	}
	groups := make([]shard.Group, len(c.Groups))
	for i, g := range c.Groups {
		groups[i] = shard.Local(g.Log, g.Engine)
	}
	return shard.Fixed(groups, c.Owner)
}

// currentLayout returns the layout of the newest map that this node knows.
func (h *Handler) currentLayout() *layout {
	m := h.cfg.Cluster.Map()
	if l := h.layout.Load(); l != nil && l.Map == m {
		return l
	}
	l := &layout{Map: m, owned: make([]slots.Set, m.Groups)}
	for slot := range uint16(slots.Count) {
		l.owned[m.Owner(slot)].Add(slot)
		l.active |= 1 << m.Owner(slot)
	}
	for g := range l.owned {
		l.texts = append(l.texts, l.owned[g].String())
	}
	l.first, l.sole = lowest(l.active), bits.OnesCount64(uint64(l.active)) == 1
	h.layout.Store(l)
	return l
}

func lowest(groups commands.GroupSet) int { return bits.TrailingZeros64(uint64(groups)) }

// slotsOf returns the slots that groups own.
func (l *layout) slotsOf(groups commands.GroupSet) (set slots.Set) {
	for g := range l.owned {
		if groups.Has(g) {
			set = set.Union(l.owned[g])
		}
	}
	return set
}

// owner is the group of a key.
func (s *Session) owner(key string) int {
	if s.layout.sole {
		return s.layout.first
	}
	return s.layout.Owner(ring.SlotOf(key))
}

// isV1 reports whether a group is at feature version 1. Such a group is on every node,
// and its slots cannot move.
func (s *Session) isV1(group int) bool {
	e := s.cfg.Cluster.Group(group).Engine()
	return e != nil && e.FeatureVersion() == 1
}
