package session

import (
	"strings"

	"coordd/commands"
	"coordd/ring"
)

const crossSlot = "CROSSSLOT Keys in request don't hash to the same slot"

// noGroup is the group of a command without keys.
const noGroup = -1

// route puts a command into the run.
func (s *Session) route(r *run, spec *commands.Spec, args []string) {
	st := step{spec: spec, args: args}
	asks, words := s.judged(spec, args, spec.Flags&commands.Read != 0) // reads that run programs are slow: they never ride the log
	if !s.place(r, &st, asks, words) {
		s.turnedAway(args)
		r.refuse(crossSlot)
		return
	}
	s.h.crossSlot.command(spec, args)
	r.put(st)
}

// place assigns a step to the groups that answer it, or reports that its keys must be in
// one group and are not. A single group is sent asks and words.
func (s *Session) place(r *run, st *step, asks *commands.Spec, words []string) bool {
	spec, args := st.spec, st.args
	if st.many = s.fanOut(r, spec, args); st.many != nil {
		return true
	}
	group, one := s.groupOf(spec, args)
	switch {
	case one:
		st.callRef = r.add(group, asks, words)
	case spec.Flags&commands.MultiShard != 0, countsSubscribers(spec):
		st.many = s.split(r, spec, args)
	default:
		return false
	}
	return true
}

// fanOut starts a command that is not routed by keys, or returns nil.
func (s *Session) fanOut(r *run, spec *commands.Spec, args []string) gatherer {
	wide := spec.Flags&commands.AllShards != 0
	switch {
	case s.client.Scope() != nil && strings.HasPrefix(spec.Name, "pubsub|"):
		return &localPubSub{spec, args}
	case wide && spec.Flags&commands.Write != 0:
		return s.everywhere(r, spec, args)
	case s.layout.Groups == 1:
		r.slow = r.slow || wide // it may be refused as a whole, so no write may overtake it
		return nil
	case spec.Name == "scan":
		return s.scan(spec, args)
	case isListing(spec):
		return &listingWalk{spec, args}
	case spec.Name == "randomkey":
		return s.randomKey(r, spec, args)
	case wide:
		return s.everywhere(r, spec, args)
	}
	return nil
}

// spansGroups reports whether a command can be part of a transaction only while one group
// owns every slot.
func spansGroups(spec *commands.Spec) bool {
	return spec.Data != nil && (spec.Flags&commands.AllShards != 0 || spec.Name == "scan" || isListing(spec) || countsSubscribers(spec))
}

func countsSubscribers(spec *commands.Spec) bool {
	return spec.Name == "pubsub|numsub" || spec.Name == "pubsub|shardnumsub"
}

// groupOf finds the group that runs a command; one is false when its keys are in several.
func (s *Session) groupOf(spec *commands.Spec, args []string) (group int, one bool) {
	if group, one = s.groupOfKeys(noGroup, spec, args); group == noGroup {
		group = s.keylessGroup(spec)
	}
	return group, one
}

// groupOfKeys finds the group that owns all keys of a command, including those that SORT
// looks up. They must be in group, unless that is noGroup.
func (s *Session) groupOfKeys(group int, spec *commands.Spec, args []string) (_ int, one bool) {
	if s.layout.sole {
		return s.layout.first, true
	}
	for i := range spec.Keys.In(args) {
		g := s.owner(args[i])
		if group != noGroup && g != group {
			return 0, false
		}
		group = g
	}
	for _, p := range commands.SortPatterns(spec, args) {
		if slot, one := ring.SlotOfPattern(p); !one || s.layout.Owner(slot) != group {
			return 0, false
		}
	}
	return group, true
}
