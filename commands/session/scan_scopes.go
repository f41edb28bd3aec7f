package session

import (
	"math/rand/v2"
	"slices"
	"sync"

	"coordd/commands"
)

// scanTags is the number of values that the tag of a SCAN cursor can have.
const scanTags = 128

// scanScopes lets a SCAN keep the groups that it began with when leaders change. A set of
// groups does not fit into a cursor, so the cursor carries a tag for it. Tag 0 and unknown
// tags stand for all groups, which can repeat keys but not miss any.
type scanScopes struct {
	mu   sync.Mutex // guards all below
	sets [scanTags]commands.GroupSet
	last int // the newest tag; the oldest is reused first
}

func (s *scanScopes) tag(groups commands.GroupSet) uint64 {
	if groups == commands.AllGroups {
		return 0
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if tag := slices.Index(s.sets[:], groups); tag > 0 {
		return uint64(tag)
	}
	if s.last == 0 {
		s.last = rand.IntN(scanTags) // so that tags from before a restart are likely unknown
	}
	s.last = s.last%(scanTags-1) + 1
	s.sets[s.last] = groups
	return uint64(s.last)
}

func (s *scanScopes) groups(tag uint64) commands.GroupSet {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.sets[tag] == 0 {
		return commands.AllGroups
	}
	return s.sets[tag]
}
