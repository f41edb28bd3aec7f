package session

import (
	"math/bits"

	"coordd/commands/core"
)

// span tallies the data commands of a pipeline, and the groups that they have needed.
type span struct {
	commands uint64
	groups   core.GroupSet
	across   bool // an op ran across groups, perhaps for keys that it did not declare
}

// add takes an op that has its answer, so that a slot that has moved counts for one group.
func (s *span) add(o *op) {
	switch {
	case o.tx != nil:
		s.commands += uint64(len(o.tx.Queue)) + 2 // with MULTI and EXEC
	case o.counted() && (o.groups != 0 || o.route == scattered):
		s.commands++
	default:
		return
	}
	s.groups |= o.groups
	s.across = s.across || o.route == acrossGroups
}

// several reports whether one group would not have been enough.
func (s *span) several() bool { return s.across || bits.OnesCount64(uint64(s.groups)) > 1 }
