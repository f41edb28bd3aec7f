package session

import (
	"strings"

	"coordd/commands"
	"coordd/ring"
)

const crossSlot = "CROSSSLOT Keys in request don't hash to the same slot"

// route puts a command into the run: to the group of its keys or, where it may
// be answered by several, to those.
func (s *Session) route(r *run, spec *commands.Spec, args []string) {
	if s.client.Scope() != nil && strings.HasPrefix(spec.Name, "pubsub|") {
		r.put(step{spec: spec, args: args, many: &localPubSub{spec, args}})
		return
	}
	if len(s.cfg.Groups) == 1 {
		s.single(r, 0, spec, args)
		return
	}
	if w := walks[spec.Name]; w != nil {
		w(s, r, spec, args)
		return
	}
	if spec.Flags&commands.AllShards != 0 {
		s.everywhere(r, spec, args)
		return
	}
	group, one := s.groupOf(spec, args)
	switch {
	case one:
		s.single(r, group, spec, args)
	case spec.Flags&commands.MultiShard != 0:
		s.split(r, spec, args)
	default:
		s.turnedAway(args)
		r.refuse(crossSlot)
	}
}

// single has one group answer the command.
func (s *Session) single(r *run, group int, spec *commands.Spec, args []string) {
	asks, words := s.judged(spec, args, spec.Flags&commands.Read != 0) // reads that run programs are slow: they never ride the log
	call := r.add(group, asks, words)
	r.put(step{spec: spec, args: args, group: group, call: call})
}

// groupOf finds the group that owns all keys of a command; one is false when
// there are several.
func (s *Session) groupOf(spec *commands.Spec, args []string) (group int, one bool) {
	group = -1
	for i := range spec.Keys.In(args) {
		g := s.owner(args[i])
		if group >= 0 && g != group {
			return 0, false
		}
		group = g
	}
	if group < 0 {
		group = s.keylessGroup(spec)
	}
	return group, s.finds(group, spec, args)
}

// finds tells whether all keys that a SORT looks up belong to a group.
func (s *Session) finds(group int, spec *commands.Spec, args []string) bool {
	if len(s.cfg.Groups) == 1 {
		return true
	}
	for _, p := range commands.SortPatterns(spec, args) {
		if slot, one := ring.SlotOfPattern(p); !one || s.cfg.Owner(slot) != group {
			return false
		}
	}
	return true
}

// owner is the group of a key.
func (s *Session) owner(key string) int {
	if len(s.cfg.Groups) == 1 {
		return 0
	}
	return s.cfg.Owner(ring.SlotOf(key))
}
