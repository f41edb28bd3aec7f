package commands

import (
	"strconv"

	"coordd/commands/core"
	"coordd/internal/features"
	"coordd/internal/logcmd"
	"coordd/internal/renewal"
	"coordd/resp"
	"coordd/store"
)

// renewalsGroup has the internal commands that keep locks and leases through a slow command.
func (t *Table) renewalsGroup() core.Group {
	return core.Group{Name: "renewals", Specs: []core.Spec{{
		Name: logcmd.Renew, Arity: -2, Flags: core.Write | core.Internal, SinceFeature: features.V5, Since: "coordd",
		Summary: "Runs a renewal that its client may have been promised.", Data: t.renewEarly,
	}, {
		Name: logcmd.RenewAt, Arity: -3, Flags: core.Write | core.Internal, SinceFeature: features.V6, Since: "coordd",
		Summary: "Runs an early renewal that has waited for a held key.", Data: t.renewAt,
	}, {
		Name: logcmd.RenewLate, Arity: -3, Flags: core.Write | core.Internal, SinceFeature: features.V6, Since: "coordd",
		Summary: "Gives a renewal back the time for which its reply was delayed.", Data: t.renewLate,
	}, {
		Name: logcmd.Postpone, Arity: 3, Flags: core.Write | core.Internal, SinceFeature: features.V6, Since: "coordd",
		Summary: "Postpones the expiry of locks and leases during a slow command.", Data: postpone,
	}}}
}

func postpone(tx *store.Tx, args []string) resp.Reply {
	id, _ := core.ParseInt(args[1])
	ms, _ := core.ParseInt(args[2])
	tx.Clocks().PostponeLeases(uint64(id), ms)
	return resp.OK
}

// renewEarly runs a renewal now, or when the hold on its key ends. It only moves a deadline, so it may pass a hold
// on the whole keyspace.
func (t *Table) renewEarly(tx *store.Tx, args []string) resp.Reply {
	if tx.Holds().Any() && tx.KeyspaceHold().Blocks(false) {
		defer tx.KeyspaceHold().Lift()()
	}
	reply := t.Run(tx, args[1:])
	inner := DecodeRequest(args[1:]).Inner
	if _, held := HeldName(reply); held {
		if tx.FeatureVersion() >= features.V6 {
			args = append([]string{logcmd.RenewAt, strconv.FormatInt(tx.Clocks().LeaseTime(), 10)}, args...)
		}
		DeferOnce(tx, inner[1], args)
		return resp.Simple(renewal.Committed)
	}
	if facts := t.renewalOf(inner); facts != nil {
		t.recordOutcome(renewal.IDOf(tx.DB(), inner, facts.TTLAt), facts, reply)
	}
	return reply
}

// recordOutcome keeps a refusal for EarlyReply. Apply never reads those, since each node has others.
func (t *Table) recordOutcome(id renewal.ID, facts *core.Renewal, reply resp.Reply) {
	switch {
	case facts.Lost(reply):
		t.refusedRenewals.Add(id, reply.Append(nil, resp.Wire))
	case !reply.IsError():
		t.refusedRenewals.Remove(id) // a member can return
	}
}

// renewAt counts the TTL from the time at which the renewal was confirmed, since its holder may have died then.
func (t *Table) renewAt(tx *store.Tx, args []string) resp.Reply {
	confirmed, _ := core.ParseInt(args[1])
	defer tx.Clocks().SetNow(tx.Now())
	tx.Clocks().SetNow(tx.Now() + confirmed - tx.Clocks().LeaseTime())
	return t.Run(tx, args[2:])
}

// renewLate follows a renewal that has succeeded. Its client could not send the next one while it waited for
// the reply, so that time does not count if a slow command was the cause.
func (t *Table) renewLate(tx *store.Tx, args []string) resp.Reply {
	waited, _ := core.ParseInt(args[1])
	inner := DecodeRequest(args[2:]).Inner
	facts := t.renewalOf(inner)
	switch {
	case facts == nil, !tx.Clocks().LeasesPostponed():
	case facts.OfLease:
		t.Run(tx, args[2:])
	case tx.Holds().Has(inner[1]):
		DeferOnce(tx, inner[1], args)
	default:
		ttl, _ := core.ParseInt(inner[facts.TTLAt])
		if facts.Unit != nil {
			ttl *= facts.Unit(inner)
		}
		tx.HolderDeadlines().Delay(inner[1], inner[2], waited, ttl)
	}
	return resp.OK
}

// renewalOf returns the Spec.Renewal of a command without wrappers, or nil.
func (t *Table) renewalOf(args []string) *core.Renewal {
	spec, _ := t.Resolve(args)
	if spec == nil {
		return nil
	}
	return spec.Renewal
}

// EarlyReply returns the reply, in resp.Wire form, to an early renewal that is committed but not applied. That is
// COMMITTED, unless apply has refused the last one like it. It does not wait for a running command.
func (e *Engine) EarlyReply(cmd []byte) []byte {
	if refusal, found := e.table.lastRefusal(cmd); found {
		return refusal
	}
	return []byte(renewal.CommittedWire)
}

func (t *Table) lastRefusal(cmd []byte) (reply []byte, found bool) {
	db, args, err := core.DecodeCommand(cmd)
	if err != nil || len(args) < 2 {
		return nil, false
	}
	inner := DecodeRequest(args[1:]).Inner
	facts := t.renewalOf(inner)
	if facts == nil {
		return nil, false
	}
	return t.refusedRenewals.Get(renewal.IDOf(db, inner, facts.TTLAt))
}

// ExpiryPostponed is store.Store.ExpiryPostponed.
func (e *Engine) ExpiryPostponed() bool { return e.store.ExpiryPostponed() }
