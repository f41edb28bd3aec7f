package session

import (
	"context"
	"errors"

	"coordd/commands"
)

// A command is judged by what this node knows of its user. A node that was paused, or
// cut off, may not know yet that the user is gone, and what is sent to it then would
// be carried out as soon as it is back. So a write waits until the node is abreast
// (Config.Abreast), and a read is abreast anyway when its state is recent enough; if the
// rules turn out to be others by then, both are judged by those.

// errOtherRules says that a user may not do any more what it was let in with.
var errOtherRules = errors.New("session: the rules of the user have changed")

const otherRules = "NOPERM ACLs rules changed before the command was carried out; nothing was changed"

// abreast returns an error if calls must not be proposed: nobody can tell whether
// their client may still do that, or it may not.
func (s *Session) abreast(ctx context.Context, group int, calls []call) error {
	return s.abreastOf(ctx, s.client.Judge(), group, calls)
}

// abreastOf is abreast for calls that judge has let pass.
func (s *Session) abreastOf(ctx context.Context, judge commands.Judge, group int, calls []call) (err error) {
	switch {
	case s.cfg.ConfirmUsers != nil:
		err = s.cfg.ConfirmUsers(ctx, group)
	case s.cfg.Abreast != nil:
		err = s.cfg.Abreast(ctx)
	}
	if err != nil {
		return s.cfg.Unavailable
	}
	return s.sameRules(judge, calls)
}

// sameRules judges calls once more if the client's judge is not the one that there was. A
// word of the log may bear the old rules, or commands that were judged by them.
func (s *Session) sameRules(was commands.Judge, calls []call) error {
	now := s.client.Judge()
	if now == was || now == nil {
		return nil
	}
	for _, c := range calls {
		if _, ok := now.Judge(c.spec, c.args); !ok || c.spec.Flags&commands.Internal != 0 {
			return errOtherRules
		}
	}
	return nil
}
