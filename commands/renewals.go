package commands

import (
	"strconv"
	"strings"

	"coordd/commands/internal/core"
	"coordd/commands/internal/handler"
	"coordd/internal/renewal"
	"coordd/resp"
	"coordd/store"
)

// renewAtName is the internal command "coordd.renew-at lease-time renewal...".
const renewAtName = "coordd.renew-at"

// renewalsGroup has the internal commands that keep locks and leases through a slow command.
func (t *Table) renewalsGroup() Group {
	return Group{Name: "renewals", Specs: []Spec{{
		Name: renewal.Command, Arity: -2, Flags: Write | Internal | core.SinceV5, Since: "coordd",
		Summary: "Runs a renewal that its client may have been promised.", Data: t.renewEarly,
	}, {
		Name: renewAtName, Arity: -3, Flags: Write | Internal | core.SinceV6, Since: "coordd",
		Summary: "Runs an early renewal that has waited for a held key.", Data: t.renewAt,
	}, {
		Name: renewal.LateCommand, Arity: -3, Flags: Write | Internal | core.SinceV6, Since: "coordd",
		Summary: "Gives a renewal back the time for which its reply was delayed.", Data: t.renewLate,
	}, {
		Name: renewal.PostponeCommand, Arity: 3, Flags: Write | Internal | core.SinceV6, Since: "coordd",
		Summary: "Postpones the expiry of locks and leases during a slow command.", Data: postpone,
	}}}
}

func postpone(tx *store.Tx, args []string) resp.Reply {
	id, _ := ParseInt(args[1])
	ms, _ := ParseInt(args[2])
	tx.PostponeLeases(uint64(id), ms)
	return resp.OK
}

// renewEarly runs a renewal now, or when the hold on its key ends. It only moves a deadline, so it may pass a hold
// on the whole keyspace.
func (t *Table) renewEarly(tx *store.Tx, args []string) resp.Reply {
	if tx.AnyHeld() && tx.KeyspaceHeld(false) {
		defer tx.LiftKeyspaceHold()()
	}
	reply := t.Run(tx, args[1:])
	inner := DecodeRequest(args[1:]).Inner
	if _, held := HeldName(reply); held {
		if tx.FeatureVersion() >= store.FeatureV6 {
			args = append([]string{renewAtName, strconv.FormatInt(tx.LeaseTime(), 10)}, args...)
		}
		DeferOnce(tx, inner[1], args)
		return resp.Simple(renewal.Committed)
	}
	if isNotHeld(reply) {
		t.refusedRenewals.Add(renewalID(tx.DB(), inner), reply.Append(nil, resp.Wire))
	} else if !reply.IsError() {
		t.refusedRenewals.Remove(renewalID(tx.DB(), inner)) // a member can return
	}
	return reply
}

// renewAt counts the TTL from the time at which the renewal was confirmed, since its holder may have died then.
func (t *Table) renewAt(tx *store.Tx, args []string) resp.Reply {
	confirmed, _ := ParseInt(args[1])
	defer tx.SetNow(tx.Now())
	tx.SetNow(tx.Now() + confirmed - tx.LeaseTime())
	return t.Run(tx, args[2:])
}

// renewLate follows a renewal that has succeeded. Its client could not send the next one while it waited for
// the reply, so that time does not count if a slow command was the cause.
func (t *Table) renewLate(tx *store.Tx, args []string) resp.Reply {
	waited, _ := ParseInt(args[1])
	inner := DecodeRequest(args[2:]).Inner
	switch at := renewedTTLPosition(inner); {
	case !tx.LeasesPostponed():
	case handler.IsKeyword(inner[0], "LEASE"):
		t.Run(tx, args[2:])
	case at == 0:
	case tx.Held(inner[1]):
		DeferOnce(tx, inner[1], args)
	default:
		ttl, _ := ParseInt(inner[at])
		if handler.IsKeyword(inner[0], "EXPIREMEMBER") && !handler.IsKeyword(inner[len(inner)-1], "MS") {
			ttl *= 1000
		}
		tx.DelayLease(inner[1], inner[2], waited, ttl)
	}
	return resp.OK
}

// renewedTTLPosition returns where a renewal of the form "command key member ..." has its TTL, or 0.
func renewedTTLPosition(args []string) int {
	is := func(name string) bool { return handler.IsKeyword(args[0], name) }
	switch {
	case is("LOCK"), is("PEXPIREMEMBER"), is("EXPIREMEMBER"):
		return 3
	case is("EXTEND"):
		return 4
	}
	return 0
}

func isNotHeld(reply resp.Reply) bool {
	if reply.IsError() {
		return strings.HasPrefix(reply.Str, "NOLEASE") || strings.HasPrefix(reply.Str, "WRONGTYPE")
	}
	return reply.Int == 0 // or null
}

func renewalID(db int, args []string) renewal.ID {
	return renewal.IDOf(db, args, renewedTTLPosition(args))
}

// EarlyReply returns the reply, in resp.Wire form, to an early renewal that is committed but not applied. That is
// COMMITTED, unless apply has refused the last one like it. It does not wait for a running command.
func (e *Engine) EarlyReply(cmd []byte) []byte {
	if db, args, err := DecodeCommand(cmd); err == nil && len(args) > 1 {
		if refusal, found := e.table.refusedRenewals.Get(renewalID(db, DecodeRequest(args[1:]).Inner)); found {
			return refusal
		}
	}
	return []byte(renewal.CommittedWire)
}

// ExpiryPostponed is store.Store.ExpiryPostponed.
func (e *Engine) ExpiryPostponed() bool { return e.store.ExpiryPostponed() }
