package session

import (
	"math/rand/v2"
	"strconv"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/frontend/session/internal/txn"
)

// authorizer holds what a connection's current command was authorized with.
type authorizer struct {
	*connection
	judge core.Judge // nil for an unrestricted user
}

// authorize returns the error text for a command that the user may not run, or "".
func (a *authorizer) authorize(spec *core.Spec, args []string, inMulti bool) string {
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
	case core.DeniedKey:
		reason = "no permission to touch the specified keys"
	case core.DeniedChannel:
		reason = "no permission to access one of the channels used as arguments to the command"
	case core.DeniedBy, core.DeniedGet:
		return why.Error(a.judge.Name())
	}
	return "NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. " +
		"This command is no longer allowed for the following reason: " + reason
}

// wrap returns a command of an op as its group takes it: a LEASE command with the identity of
// its user, SCHEDULE with its zone, and some with the rules of a restricted one.
// view selects the read-only form.
func (c *connection) wrap(o *op, spec *core.Spec, args []string, view bool) (*core.Spec, []string) {
	if spec.Is(trait.NamesZone | trait.Fence | trait.LeaseDo) {
		args = commands.ResolveZone(args, time.Now)
	}
	wrapped := args
	if spec.Is(trait.Lease) {
		user := c.node.Table.NewLeaseUser(c.state.User, o.rules)
		user.Confirmed = spec.Is(trait.LeaseDo) && o.leased
		if spec.Is(trait.GrantsLease) {
			user.Seed = rand.Uint64()
		}
		wrapped = user.Wrap(view, args)
	}
	if o.rules != nil && c.needsRules(spec, args) {
		user := []string{o.rules.Name(), o.rules.Rules(), c.node.Users.Origin(), strconv.FormatUint(c.client.ID(), 10)}
		wrapped = commands.Request{User: user, View: view, Command: wrapped}.Encode()
	}
	if len(wrapped) == len(args) {
		return spec, args
	}
	return c.node.Table.Lookup(wrapped[0]), wrapped
}

// needsRules reports whether the result of a command depends on which keys its user may use. That
// includes the attachments of COPY and LEASE INFO, and the deadlocks of LOCK.
func (c *connection) needsRules(spec *core.Spec, args []string) bool {
	if !spec.Is(trait.Lease) && (spec.Is(trait.Listing) || c.node.Table.RunsProgram(spec, args)) {
		return true
	}
	inner := c.node.Table.Lookup(commands.DecodeRequest(args).Inner[0])
	switch {
	case isLock(inner):
		return c.node.blocks(spec, args)
	case spec.Is(trait.UsesAttachments):
		return true
	}
	return inner != nil && inner.Is(trait.UsesAttachments)
}

// recheckChannels ends a connection that lost the permission for a channel while it was
// subscribing under the rules was. The search for such connections may have missed it.
func (c *connection) recheckChannels(was core.Judge, spec *core.Spec, args []string) {
	if rules := c.client.Judge(); rules != was && !allows(rules, &op{spec: spec, args: args}) {
		c.end()
	}
}

// allows reports whether rules, which may be nil, allow all commands of an op.
func allows(rules core.Judge, o *op) bool {
	return rules == nil || !o.any(func(spec *core.Spec, args []string) bool {
		_, ok := rules.Judge(spec, args)
		return !ok
	})
}
