package session

import (
	"strings"
	"time"

	"coordd/commands"
	"coordd/ring"
)

// keylessGroup returns the group for a command without keys. A scoped connection must find
// the functions that it has loaded, which the first group may not have.
func (s *Session) keylessGroup(spec *commands.Spec) int {
	if spec.Name == "lease|grant" {
		return s.grantingGroup()
	}
	scope := s.keylessScope()
	if scope == nil || !strings.HasPrefix(spec.Name, "function|") && !strings.HasPrefix(spec.Name, "fcall") {
		return s.availableGroup(s.layout.active)
	}
	return s.availableGroup(s.activeIn(scope))
}

// availableGroup returns the lowest of groups, or another if that one stays without a
// leader. It waits out an election, because only the usual group has the scripts that
// EVAL has cached.
func (s *Session) availableGroup(groups commands.GroupSet) int {
	const poll = 5 * time.Millisecond
	usual, hasLeader := lowest(groups), s.cfg.HasLeader
	if hasLeader == nil || hasLeader(usual) {
		return usual
	}
	other := usual + 1
	for other < s.layout.Groups && !(groups.Has(other) && hasLeader(other)) {
		other++
	}
	if other == s.layout.Groups {
		return usual
	}
	grace := min(ring.DownAfter, s.cfg.RequestTimeout/2)
	if last := s.h.lastFallback.Load(); last == nil || time.Since(*last) > grace {
		for start := time.Now(); time.Since(start) < grace; time.Sleep(poll) {
			if hasLeader(usual) {
				return usual
			}
		}
	}
	now := time.Now()
	s.h.lastFallback.Store(&now)
	return other
}

// withLeader returns those of groups that have a leader.
func (s *Session) withLeader(groups commands.GroupSet) commands.GroupSet {
	for g := range s.layout.Groups {
		if groups.Has(g) && s.cfg.HasLeader != nil && !s.cfg.HasLeader(g) {
			groups &^= 1 << g
		}
	}
	return groups
}
