package session

import (
	"coordd/commands"
	"coordd/internal/slots"
	"coordd/resp"
)

// look runs one read at once, for commands whose next read depends on the last. A local
// replica is confirmed only once per round. The run must not have writes.
func (s *Session) look(r *run, group int, spec *commands.Spec, args []string) resp.Reply {
	sh, one := r.shareOf(group), &r.lookup
	*one = share{
		group: group, now: sh.now, confirmed: sh.confirmed,
		calls: append(one.calls[:0], call{spec: spec, args: args}), views: one.views[:0],
	}
	defer func() { clear(one.calls); clear(one.views) }()
	for s.do(one); one.stopped(); {
		s.resumeShare(one, false)
	}
	if s.replies.Release(one.held); one.err != nil {
		return resp.Error(s.failure(one.err, false))
	}
	sh.now, sh.confirmed = one.now, one.confirmed
	return one.views[0]
}

// lookAtKey is look at the owner of a key, wherever it moves.
func (s *Session) lookAtKey(r *run, spec *commands.Spec, key string) resp.Reply {
	for wait := (moveWait{}); ; r.nextRound() {
		if reply := s.look(r, s.owner(key), spec, []string{spec.Name, key}); !commands.IsWrongGroup(reply) {
			return reply
		}
		if err := s.awaitMove(&wait); err != nil {
			return resp.Error(s.failure(err, false))
		}
	}
}

// lookAtSlots is look for a read of the whole keyspace. It also returns which of the slots
// that the map gives the group were covered. The reply may cover others too.
func (s *Session) lookAtSlots(r *run, group int, spec *commands.Spec, args []string) (slots.Set, resp.Reply) {
	if s.layout.Epoch == 0 { // cheaper, and refused once the group takes part in a move
		if reply := s.look(r, group, spec, args); !commands.IsWrongGroup(reply) {
			return s.layout.owned[group], reply
		}
	}
	spec, args = s.onSlots(s.layout.texts[group], spec, args)
	return unwrap(s.look(r, group, spec, args))
}
