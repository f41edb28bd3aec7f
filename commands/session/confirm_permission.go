package session

import (
	"context"
	"errors"

	"coordd/commands"
)

// ACL rules are checked against this node's copy of them. A node that was paused or
// partitioned may not know yet that a user was changed. So a write waits until the copy is
// known to be current, which a linearizable read implies anyway. If the rules have changed by
// then, the command is checked again.

// errOtherRules says that a user may not do any more what it was let in with.
var errOtherRules = errors.New("session: the rules of the user have changed")

const otherRules = "NOPERM ACLs rules changed before the command was carried out; nothing was changed"

// confirmPermission returns an error if calls, which judge has allowed, must not be proposed:
// the current rules are not known, or forbid them.
func (s *Session) confirmPermission(ctx context.Context, judge commands.Judge, group int, calls []call) (err error) {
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
