package session

import (
	"strconv"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/state/once"
	"coordd/commands/trait"
	"coordd/frontend/session/internal/routing"
	"coordd/frontend/session/internal/txn"
	"coordd/ring"
)

// A session takes ONCE off a command first, so that admission, ordering and statistics see the
// command itself, and puts it back on as metadata for the log.
//
// A refusal that depends on changing state, such as OOM, also goes through the log, because an
// earlier attempt may have run. The group then answers with that attempt's record.

// onceRequest is the ONCE of a write or of EXEC.
type onceRequest struct{ commands.OnceRequest }

// admitOnce checks "session seq acked" for a command that admit has accepted or refused. It returns
// nil for a read, and for a refusal that concerns only this attempt.
func (a *admission) admitOnce(head []string, spec *core.Spec, args []string, refusal string) (*onceRequest, string) {
	if refusal != "" && (a.tx.Open || refusal != errs.OOM.Str && refusal != core.ErrDiskFull.Str) {
		return nil, refusal
	}
	request, invalid := commands.ParseOnce(a.state.User, head)
	switch exec := spec.Is(trait.Exec); {
	case invalid.IsError():
		return nil, invalid.Str
	case !exec && (spec.Data == nil || spec.Is(trait.ChangeFeed)):
		return nil, "ERR ONCE cannot wrap '" + spec.Name + "': it is not a command on data"
	case !exec && a.tx.Open:
		return nil, "ERR inside MULTI, ONCE can wrap only EXEC"
	}
	if spec.Flags&core.Read != 0 {
		return nil, refusal
	}
	o := &onceRequest{request}
	o.identify(a.state.DB, []txn.Command{{Spec: spec, Args: args}})
	o.Waits = a.node.blocks(spec, args)
	return o, refusal
}

// identify sets the digest of commands, and the slot of their first key or else of the session.
func (o *onceRequest) identify(db int, cmds []txn.Command) {
	o.Digest = uint64(db)
	first, hasKey := o.Session, false
	for _, c := range cmds {
		o.Hash(c.Spec.Name)
		for _, arg := range c.Args[1:] {
			o.Hash(arg)
		}
		if o.Digest += uint64(len(c.Args)); c.Denied != "" || c.Logged { // these change the replies in a transaction's record
			o.Hash(strconv.FormatBool(c.Logged))
		}
		for i := range c.Spec.Keys.In(c.Args) {
			if !hasKey {
				first, hasKey = c.Args[i], true
			}
			break
		}
	}
	o.Slot = ring.SlotOf(first)
}

// groupOf returns the group for a command. one is false if the command needs others too.
func (o *onceRequest) groupOf(l *routing.Layout, spec *core.Spec, args []string) (group int, one bool) {
	group = l.Owner(o.Slot)
	_, one = l.GroupOfKeys(group, spec, args)
	return group, one && (l.Sole || !routing.SpansGroups(spec))
}

// refusalCommand returns the write that stands in for a refused command.
func refusalCommand(table *commands.Table, text string) (*core.Spec, []string) {
	return table.Lookup(commands.RefuseName), []string{commands.RefuseName, text}
}

func isRefusal(spec *core.Spec) bool { return spec.Name == commands.RefuseName }

func isAcknowledgement(request []string) bool {
	return once.IsAcknowledgement(commands.CutOnce(request))
}

// acknowledgement returns nil for a request that takes the usual path, if only to be refused.
func (a *admission) acknowledgement(spec *core.Spec, request []string) *onceRequest {
	if spec == nil || !isAcknowledgement(request) || a.state.Subscribed() || a.client.OnSentinelPort() {
		return nil
	}
	head, args := commands.CutOnce(request)
	o, _ := a.admitOnce(head, spec, args, a.authenticated(spec, args))
	return o
}
