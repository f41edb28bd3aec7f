package session

import (
	"context"

	"coordd/commands"
	"coordd/commands/core"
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

// lease runs a LEASE command outside MULTI. REVOKE and INFO run in the lease's group, and then in the others.
func (s *Session) lease(p *pipeline, spec *core.Spec, args []string) {
	writes := spec.Flags&core.Write != 0
	follow := func(reply resp.Reply, _ error) resp.Reply {
		switch {
		case reply.IsError(), reply.Kind == resp.SeveralKind: // the latter if it has not run
		case writes:
			s.node.Leases.Revoked(s.exec.requestContext(), args[2])
		default:
			info, err := s.node.Leases.CompleteInfo(s.exec.requestContext(), args[2], reply)
			if err != nil {
				p.fail(0, err, true)
				return s.node.failures().Reply(err, false)
			}
			reply = info
			if user := s.client.Judge(); user != nil {
				reply = commands.FilterLeaseInfo(info, user)
			}
		}
		return reply
	}
	switch {
	case s.node.blocks(spec, args):
		s.block(p, spec, args)
	case spec.Is(trait.FollowsLease) && (s.router.Groups > 1 || !writes): // the map may be stale
		s.execute(p)
		s.join(p, spec, args, &extras{finish: follow})
		s.execute(p)
	default:
		s.join(p, spec, args, nil)
	}
}

// needsLease reports whether a command is a LEASE DO that may run in another group than that of its lease.
// That includes one that a move takes it to while it waits.
func (x *executor) needsLease(spec *core.Spec, args []string) bool {
	return spec.Is(trait.LeaseDo) && (x.router.Groups > 1 || x.node.blocks(spec, args))
}

// confirmLease returns the error reply of a LEASE DO that must not be proposed.
func (x *executor) confirmLease(rules core.Judge, args []string) (refusal resp.Reply, err error) {
	if x.outage.covers(1 << x.router.GroupOfKey(args[2])) {
		return refusal, x.outage.err
	}
	return x.node.Leases.Confirm(x.requestContext(), args[2], x.node.Table.NewLeaseUser(x.state.User, rules))
}
