package session

import (
	"strconv"

	"coordd/commands"
)

// permitted refuses what the client's user may not do. Who may do everything
// pays for a look at a pointer.
func permitted(s *Session, spec *commands.Spec, args []string) string {
	s.judge = s.client.Judge()
	if s.judge == nil {
		return ""
	}
	why, ok := s.judge.Judge(spec, args)
	if ok {
		return ""
	}
	if why.OfSort() && s.tx.open {
		s.judge = nil // nobody has judged it yet: EXEC will
		return ""
	}
	s.client.Running(spec) // what ACL LOG shows of the client
	s.cfg.Users.Denied(s.client, s.tx.open, s.judge.Name(), why)
	return why.Error(s.judge.Name())
}

// stillPermitted ends a connection that has lost the permission for a channel
// while it subscribed: who looked for such connections may have missed it.
func (s *Session) stillPermitted(spec *commands.Spec, args []string) {
	now := s.client.Judge()
	if now == nil || now == s.judge {
		return
	}
	if _, ok := now.Judge(spec, args); !ok {
		s.end()
	}
}

// whyNotNow is why a queued command is not permitted any more when EXEC comes, ""
// if it is.
func (s *Session) whyNotNow(q *queued) string {
	if s.judge == nil || s.judge == q.judge {
		return ""
	}
	why, ok := s.judge.Judge(q.spec, q.args)
	if ok {
		return ""
	}
	s.cfg.Users.Denied(s.client, true, s.judge.Name(), why)
	reason := "no permission to execute the command or subcommand"
	switch why.Reason {
	case commands.DeniedKey:
		reason = "no permission to touch the specified keys"
	case commands.DeniedChannel:
		reason = "no permission to access one of the channels used as arguments to the command"
	case commands.DeniedBy, commands.DeniedGet:
		return why.Error(s.judge.Name())
	}
	return "NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. " +
		"This command is no longer allowed for the following reason: " + reason
}

// judged is a command that has passed the gates as its group should have it: if it
// runs a program, under the name and the rules of its user. A view has another
// form of that than the log.
func (s *Session) judged(spec *commands.Spec, args []string, view bool) (*commands.Spec, []string) {
	return s.asUser(s.judge, spec, args, view)
}

// asUser wraps a script or a listing in the rules of a restricted user, and a LEASE command in
// the identity of any user.
func (s *Session) asUser(user commands.Judge, spec *commands.Spec, args []string, view bool) (*commands.Spec, []string) {
	if isLeaseCommand(spec) {
		return s.asLeaseUser(user, spec, args, view)
	}
	if user == nil || !s.cfg.Table.RunsProgram(spec, args) && !isListing(spec) {
		return spec, args
	}
	name := commands.AsName
	if view {
		name = commands.AsViewName
	}
	args = commands.As(name, user, s.cfg.Users.Origin(), strconv.FormatUint(s.client.ID(), 10), args)
	return s.cfg.Table.Lookup(name), args
}

// weight is size, with the rules that the command may have to bear.
func (s *Session) weight(args []string) int {
	n := size(args)
	if s.judge != nil {
		n += len(s.judge.Name()) + len(s.judge.Rules()) + len(s.cfg.Users.Origin())
	}
	return n
}
