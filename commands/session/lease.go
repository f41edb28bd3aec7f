package session

import (
	"context"
	"slices"

	"coordd/commands"
	"coordd/commands/session/internal/fanout"
	"coordd/commands/trait"
	"coordd/resp"
)

// Leases does the parts of LEASE commands that concern other groups than the one that runs them.
type Leases interface {
	// Confirm returns an error reply unless the lease exists and the user may use it.
	Confirm(ctx context.Context, id string, user commands.LeaseUser) (resp.Reply, error)
	// Revoked releases, as far as it can, what a revoked lease had in other groups.
	Revoked(ctx context.Context, id string)
	// CompleteInfo adds the attachments in other groups to a reply of LEASE INFO.
	CompleteInfo(ctx context.Context, id string, info resp.Reply) (resp.Reply, error)
}

// lease runs a LEASE command outside MULTI.
func (s *Session) lease(r *run, spec *commands.Spec, args []string) {
	blocks := s.node.blocks(spec, args)
	if blocks {
		s.execute(r)
	}
	switch refusal, err := s.confirmLease(spec, args); {
	case err != nil:
		r.answerWith(spec, args, s.node.failures().Reply(err, false))
	case refusal.IsError() && r.once != nil:
		s.reject(r, args, refusal.Str)
	case refusal.IsError():
		r.answerWith(spec, args, refusal)
	case blocks:
		s.block(r, spec, args)
	case spec.Is(trait.FollowsLease) && (s.router.Groups > 1 || spec.Flags&commands.Write == 0): // the map may be stale
		s.followLease(r, spec, args)
	default:
		s.join(r, spec, args)
	}
}

// confirmLease returns the error reply of a LEASE DO that must not be proposed. It asks the lease's group
// if the command may run in another, which includes one that a move takes it to while it waits.
func (s *Session) confirmLease(spec *commands.Spec, args []string) (refusal resp.Reply, err error) {
	if !spec.Is(trait.LeaseDo) || s.router.Groups == 1 && !s.node.blocks(spec, args) || slices.Contains(s.auth.leases, args[2]) {
		return resp.Reply{}, nil
	}
	refusal, err = s.node.Leases.Confirm(s.exec.requestContext(), args[2], s.node.Table.NewLeaseUser(s.state.User, s.auth.judge))
	if err == nil && !refusal.IsError() {
		s.auth.leases = append(s.auth.leases, args[2])
	}
	return refusal, err
}

// followLease runs a LEASE REVOKE or INFO in the lease's group, and then in the others.
func (s *Session) followLease(r *run, spec *commands.Spec, args []string) {
	id, writes := args[2], spec.Flags&commands.Write != 0
	f := &followUp{run: r}
	f.resend = func() (fanout.Ref, bool) {
		spec, args := s.auth.wrap(s.auth.judge, spec, args, !writes)
		return r.Add(s.router.GroupOfKey(id), spec, args), true
	}
	f.complete = func(result fanout.Result) resp.Reply {
		reply, err := result.Reply, result.Err
		switch {
		case err != nil, reply.IsError():
		case writes:
			s.node.Leases.Revoked(s.exec.requestContext(), id)
		default:
			reply, err = s.node.Leases.CompleteInfo(s.exec.requestContext(), id, reply)
		}
		if err != nil {
			return s.node.failures().Reply(err, writes)
		}
		return reply
	}
	s.execute(r)
	r.count(spec, args)
	s.client.Running(spec)
	f.Reroute()
	r.put(step{spec: spec, args: args, many: f})
	s.execute(r)
}
