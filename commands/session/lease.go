package session

import (
	"context"
	"math/bits"
	"slices"
	"strings"

	"coordd/commands"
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

func isLeaseCommand(spec *commands.Spec) bool {
	return spec.Data != nil && strings.HasPrefix(spec.Name, "lease|")
}

// asLeaseUser wraps a LEASE command in the identity of its sender.
func (s *Session) asLeaseUser(judge commands.Judge, spec *commands.Spec, args []string, view bool) (*commands.Spec, []string) {
	user := s.cfg.Table.NewLeaseUser(s.state.User, judge)
	user.Confirmed = spec.Name == "lease|do" && slices.Contains(s.confirmed, args[2])
	args = user.Wrap(view, args)
	return s.cfg.Table.Lookup(args[0]), args
}

// confirmLease returns the error reply of a LEASE DO that must not be proposed. It asks the lease's group
// if the command may run in another, which includes one that a move takes it to while it waits.
func (s *Session) confirmLease(spec *commands.Spec, args []string) (refusal resp.Reply, err error) {
	if spec.Name != "lease|do" || s.layout.Groups == 1 && !s.blocks(spec, args) || slices.Contains(s.confirmed, args[2]) {
		return resp.Reply{}, nil
	}
	refusal, err = s.cfg.Leases.Confirm(s.requestContext(), args[2], s.cfg.Table.NewLeaseUser(s.state.User, s.judge))
	if err == nil && !refusal.IsError() {
		s.confirmed = append(s.confirmed, args[2])
	}
	return refusal, err
}

// leaseRefusal is confirmLease, with a failure as an error reply too.
func (s *Session) leaseRefusal(spec *commands.Spec, args []string) resp.Reply {
	refusal, err := s.confirmLease(spec, args)
	if err != nil {
		return resp.Error(s.failure(err, false))
	}
	return refusal
}

// lease runs a LEASE command outside MULTI.
func (s *Session) lease(r *run, spec *commands.Spec, args []string) {
	blocks := s.blocks(spec, args)
	if blocks {
		s.carryOut(r)
	}
	switch refusal := s.leaseRefusal(spec, args); {
	case refusal.IsError():
		r.answerWith(spec, args, refusal)
	case blocks:
		s.block(r, spec, args)
	case s.layout.Groups > 1 && (spec.Name == "lease|revoke" || spec.Name == "lease|info"):
		s.carryOut(r)
		r.count(spec, args)
		s.client.Running(spec)
		w := &leaseWide{spec: spec, args: args}
		w.send(s, r)
		r.put(step{spec: spec, args: args, many: w})
		s.carryOut(r)
	default:
		s.join(r, spec, args)
	}
}

// leaseWide is a LEASE REVOKE or INFO, which starts in the lease's group and continues in the others.
type leaseWide struct {
	spec *commands.Spec
	args []string
	callRef
}

func (w *leaseWide) send(s *Session, r *run) {
	spec, args := s.judged(w.spec, w.args, w.spec.Flags&commands.Read != 0)
	w.callRef = r.add(s.owner(w.args[2]), spec, args)
}

func (w *leaseWide) collect(r *run) bool { return r.refused(w.callRef) }

func (w *leaseWide) reroute(s *Session, r *run) { w.send(s, r) }

func (w *leaseWide) gather(s *Session, r *run) resp.Reply {
	writes := w.spec.Flags&commands.Write != 0
	if err := r.shares[w.share].err; err != nil {
		return resp.Error(s.failure(err, writes))
	}
	reply := r.answer(w.callRef)
	switch {
	case reply.IsError():
	case writes:
		s.cfg.Leases.Revoked(s.requestContext(), w.args[2])
	default:
		var err error
		if reply, err = s.cfg.Leases.CompleteInfo(s.requestContext(), w.args[2], reply); err != nil {
			return resp.Error(s.failure(err, false))
		}
	}
	return reply
}

// confirmQueued confirms the leases of a transaction. A LEASE DO that fails is left out, and gets its
// error in EXEC's reply.
func (s *Session) confirmQueued(queue []queued) error {
	for i := range queue {
		if q := &queue[i]; q.denied == "" {
			refusal, err := s.confirmLease(q.spec, q.args)
			if err != nil {
				return err
			}
			if refusal.IsError() {
				q.denied = refusal.Str
			}
		}
	}
	return nil
}

// grantingGroup spreads new leases over the groups that have a leader.
func (s *Session) grantingGroup() int {
	groups := s.layout.active
	for range s.h.grants.Add(1) % uint64(bits.OnesCount64(uint64(groups))) {
		groups &= groups - 1
	}
	for _, candidates := range []commands.GroupSet{groups, s.layout.active} {
		for ; candidates != 0; candidates &= candidates - 1 {
			if g := lowest(candidates); s.cfg.HasLeader == nil || s.cfg.HasLeader(g) {
				return g
			}
		}
	}
	return s.layout.first
}

// blockingPart returns the command that waits, which for LEASE DO is the inner one.
func (s *Session) blockingPart(spec *commands.Spec, args []string) (*commands.Spec, []string) {
	if spec.Name == "lease|do" {
		inner := commands.UnderLease(commands.Inner(spec, args))
		if innerSpec, _ := s.cfg.Table.Resolve(inner); innerSpec != nil && (innerSpec.Name == "lock" || innerSpec.Name == "reserve") {
			return innerSpec, inner
		}
	}
	return spec, args
}
