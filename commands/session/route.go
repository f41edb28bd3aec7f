package session

import (
	"coordd/commands"
	"coordd/commands/session/internal/fanout"
	"coordd/commands/session/internal/routing"
	"coordd/commands/trait"
	"coordd/resp"
)

// join puts a data command into the run. Two kinds get a run of their own: one that replaces
// scripts, so that no retry reorders it with their calls, and one that may give up on groups.
func (s *Session) join(r *run, spec *commands.Spec, args []string) {
	alone := spec.Is(trait.ReplacesScripts) || spec.Is(trait.BestEffort) && !s.router.Sole
	if alone || !r.fits(spec, args) {
		s.execute(r)
	}
	r.count(spec, args)
	s.client.Running(spec)
	st := step{spec: spec, args: args}
	// A read that is wrapped is slow, so it never goes through the log with a write.
	if wrapper, wrapped := s.auth.wrap(s.auth.judge, spec, args, spec.Flags&commands.Read != 0); s.place(r, &st, wrapper, wrapped) {
		s.h.crossSlot.Command(spec, args, s.isStrict())
		r.put(st)
	} else {
		s.reject(r, args, routing.CrossSlot)
	}
	if alone {
		s.execute(r)
	}
}

// place assigns a step to the groups that answer it, or reports that its keys must be in one
// group and are not. A single group is sent wrapper and wrapped.
func (s *Session) place(r *run, st *step, wrapper *commands.Spec, wrapped []string) bool {
	spec, args := st.spec, st.args
	switch {
	case r.once != nil:
		group, one := r.once.groupOf(s.router.Layout, spec, args)
		if !one && s.mayCross() {
			r.cross(st, wrapper, wrapped)
			return true
		} else if !one {
			wrapper, wrapped = refusalCommand(s.node.Table, routing.CrossSlot)
		}
		st.Ref = r.Add(group, wrapper, wrapped)
		return true
	case commands.ReplacesKeyspace(spec) && !s.router.Sole && s.mayCross():
		r.cross(st, wrapper, wrapped)
	case spec.Is(trait.ReadsSubscribers) && s.client.Scope() != nil:
		st.many = fanout.GatherFunc(func() resp.Reply { return s.node.PubSub.LocalReply(spec, args) })
	case spec.Is(trait.Listing) && s.router.Groups > 1:
		asUser := func(args []string) (*commands.Spec, []string) { return s.auth.wrap(s.client.Judge(), spec, args, true) }
		st.many = fanout.GatherFunc(func() resp.Reply { return s.fanout.List(r, spec, args, asUser) })
	default:
		st.many = s.fanout.Start(r, spec, args)
	}
	if st.many != nil {
		return true
	}
	r.slow = r.slow || spec.Flags&commands.AllShards != 0 // it may be refused as a whole, so no write may overtake it
	switch group, one := s.router.GroupOf(spec, args); {
	case one:
		st.Ref = r.Add(group, wrapper, wrapped)
	case spec.Is(trait.PerChannel),
		spec.Flags&commands.MultiShard != 0 && (s.state.ReadOnly && spec.Flags&commands.Read != 0 || !s.mayCross()): // also without a leader
		st.many = s.fanout.SplitByKey(r, spec, args, nil)
	case s.mayCross():
		r.cross(st, wrapper, wrapped)
	default:
		return false
	}
	return true
}
