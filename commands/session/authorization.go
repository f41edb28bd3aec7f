package session

import (
	"context"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"coordd/commands"
	"coordd/commands/session/internal/failure"
	"coordd/commands/session/internal/txn"
	"coordd/commands/trait"
)

// Authorization checks each command against this node's copy of the ACL rules (package acl).
// A node that was paused or partitioned may not know yet that a user was changed. So a write
// waits until the copy is known to be current, which a linearizable read implies anyway. If the
// rules have changed by then, the command is checked again.

// authorizer holds what a connection's current command was authorized with.
type authorizer struct {
	*connection
	judge  commands.Judge // nil for an unrestricted user
	leases []string       // that were confirmed in their groups
}

// authorize returns the error text for a command that the user may not run, or "".
func (a *authorizer) authorize(spec *commands.Spec, args []string, inMulti bool) string {
	if a.judge = a.client.Judge(); a.judge == nil {
		return ""
	}
	why, ok := a.judge.Judge(spec, args)
	if ok {
		return ""
	}
	if why.OfSort() && inMulti {
		a.judge = nil // so that EXEC checks it again and reports the error
		return ""
	}
	a.client.Running(spec) // for ACL LOG
	a.node.Users.Denied(a.client, inMulti, a.judge.Name(), why)
	return why.Error(a.judge.Name())
}

// authorizeQueued is authorize for a queued command at EXEC.
func (a *authorizer) authorizeQueued(q *txn.Command) string {
	if a.judge == nil || a.judge == q.Judge {
		return ""
	}
	why, ok := a.judge.Judge(q.Spec, q.Args)
	if ok {
		return ""
	}
	a.node.Users.Denied(a.client, true, a.judge.Name(), why)
	reason := "no permission to execute the command or subcommand"
	switch why.Reason {
	case commands.DeniedKey:
		reason = "no permission to touch the specified keys"
	case commands.DeniedChannel:
		reason = "no permission to access one of the channels used as arguments to the command"
	case commands.DeniedBy, commands.DeniedGet:
		return why.Error(a.judge.Name())
	}
	return "NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. " +
		"This command is no longer allowed for the following reason: " + reason
}

// wrap returns an authorized command as its group takes it: a LEASE command with the identity of
// its user, SCHEDULE with its zone, and a script or listing with the rules of a restricted one.
// view selects the read-only form.
func (a *authorizer) wrap(judge commands.Judge, spec *commands.Spec, args []string, view bool) (*commands.Spec, []string) {
	if spec.Is(trait.NamesZone | trait.Fence | trait.LeaseDo) {
		args = commands.ResolveZone(args, time.Now)
	}
	switch {
	case spec.Is(trait.Lease):
		user := a.node.Table.NewLeaseUser(a.state.User, judge)
		user.Confirmed = spec.Is(trait.LeaseDo) && slices.Contains(a.leases, args[2])
		if spec.Is(trait.GrantsLease) {
			user.Seed = rand.Uint64()
		}
		args = user.Wrap(view, args)
	case judge != nil && (spec.Is(trait.Listing) || a.node.Table.RunsProgram(spec, args)):
		user := []string{judge.Name(), judge.Rules(), a.node.Users.Origin(), strconv.FormatUint(a.client.ID(), 10)}
		args = commands.Request{User: user, View: view, Command: args}.Encode()
	default:
		return spec, args
	}
	return a.node.Table.Lookup(args[0]), args
}

// recheckChannels ends a connection that lost the permission for a channel while it was
// subscribing under the rules was. The search for such connections may have missed it.
func (c *connection) recheckChannels(was commands.Judge, spec *commands.Spec, args []string) {
	if c.recheck(was, []call{{spec: spec, args: args}}) != nil {
		c.end()
	}
}

// confirmRules returns an error if calls, which the rules was allowed, must not be proposed: the
// current rules are not known, or forbid them.
func (c *connection) confirmRules(ctx context.Context, was commands.Judge, group int, calls []call) error {
	if c.node.Users.Confirm(ctx, group) != nil {
		return c.node.Unavailable
	}
	return c.recheck(was, calls)
}

// recheck authorizes calls again if the client's rules have changed. An internal command fails,
// because it may carry the old rules, or commands that they allowed.
func (c *connection) recheck(was commands.Judge, calls []call) error {
	now := c.client.Judge()
	if now == was || now == nil {
		return nil
	}
	for _, call := range calls {
		if _, ok := now.Judge(call.spec, call.args); !ok || call.spec.Flags&commands.Internal != 0 {
			return failure.ErrRulesChanged
		}
	}
	return nil
}
