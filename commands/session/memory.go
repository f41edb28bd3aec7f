package session

import "coordd/commands"

// inMemory refuses what may make memory grow while it is short. A transaction
// may not even be queued then, since a queue takes memory too; it may be ended.
func inMemory(s *Session, spec *commands.Spec, args []string) string {
	if s.cfg.Full == nil && s.cfg.GroupFull == nil || !s.mayGrow(spec, args) || !s.isFull(s.growingGroup(spec, args)) {
		return ""
	}
	return commands.ErrOOM.Str
}

func (s *Session) isFull(group int) bool {
	if s.cfg.GroupFull != nil && group != noGroup {
		return s.cfg.GroupFull(group)
	}
	return s.cfg.Full != nil && s.cfg.Full()
}

// growingGroup returns the group of a command's first key, or noGroup.
func (s *Session) growingGroup(spec *commands.Spec, args []string) int {
	if s.layout.sole || s.cfg.GroupFull == nil {
		return s.layout.first
	}
	if spec.Keys.First > 0 && spec.Keys.First < len(args) {
		return s.owner(args[spec.Keys.First])
	}
	for i := range spec.Keys.In(args) {
		return s.owner(args[i])
	}
	if spec.Name == "exec" {
		for _, q := range s.tx.queue {
			if group := s.growingGroup(q.spec, q.args); group != noGroup {
				return group
			}
		}
	}
	return noGroup
}

// endsTransaction are the commands that make a transaction no longer.
var endsTransaction = map[string]bool{"exec": true, "discard": true, "quit": true, "reset": true}

func (s *Session) mayGrow(spec *commands.Spec, args []string) bool {
	if !s.tx.open {
		return s.cfg.Table.Grows(spec, args)
	}
	if spec.Name != "exec" {
		return !endsTransaction[spec.Name]
	}
	for _, q := range s.tx.queue {
		if s.cfg.Table.Grows(q.spec, q.args) {
			return true
		}
	}
	return false
}

// withVerdict are calls as the log should have them: while memory is short each
// bears that word, for scripts, of which nobody knows before what they will do.
func (s *Session) withVerdict(group int, calls []call) []call {
	if !s.isFull(group) {
		return calls
	}
	out := make([]call, len(calls))
	for i, c := range calls {
		out[i] = c
		if c.spec.Flags&commands.Write != 0 {
			out[i].args = commands.WhenFull(c.args)
		}
	}
	return out
}
