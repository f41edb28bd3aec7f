package lease

import (
	"coordd/commands"
	"coordd/commands/core"
	"coordd/resp"
	"coordd/store"
)

// doHead is where the inner command starts in LEASE DO.
const doHead = 3

// resolveInner returns the row of a command that LEASE DO may run. One FENCE may wrap it.
func (h *handlers) resolveInner(args []string) (*core.Spec, resp.Reply) {
	outer, refusal := h.Table().Resolve(args)
	spec := outer
	if outer != nil && outer.Name == "fence" {
		args = commands.Fenced(outer, args)
		spec, refusal = h.Table().Resolve(args)
	}
	if spec == nil {
		return nil, refusal
	}
	switch spec.Name {
	case "set", "sadd", "zadd", "hset", "lock", "reserve", "pick":
		return outer, resp.Reply{}
	}
	return nil, errNotAttachable(spec.Name)
}

func (h *handlers) keysOfDo(args []string) (keys []int) {
	if len(args) <= doHead {
		return nil
	}
	if spec, _ := h.resolveInner(args[doHead:]); spec != nil {
		for i := range spec.Keys.In(args[doHead:]) {
			keys = append(keys, doHead+i)
		}
	}
	return keys
}

func (h *handlers) do(tx *store.Tx, args []string) resp.Reply {
	id, inner := args[2], commands.UnderLease(args[doHead:])
	spec, refusal := h.resolveInner(inner)
	tx.Need(store.NeedsLease, id)
	switch {
	case spec == nil:
		return refusal
	case commands.IsPickWithoutTickets(spec, inner):
		return errNoTicket
	case !isID(id):
		return errID
	case tx.Slots().Owns(id):
		if _, refusal := h.lookUp(tx, id, mayUse); refusal.IsError() {
			return refusal
		}
	case !h.userOf(tx).Confirmed:
		return commands.UnconfirmedLease()
	}
	// LOCK, RESERVE and PICK check for themselves.
	if refusal := core.ShortageOf(tx).RefuseNewState(); refusal.IsError() && h.Table().Grows(spec, inner) {
		return refusal
	}
	tx.UnderLease(id)
	defer tx.UnderLease("")
	return core.RunUntracked(spec, tx, inner)
}

// keyState gives a Scratch the record of a lease, for do.
var keyState = core.KeyState{
	Name: "lease", Kind: store.NeedsLease,
	Export: func(tx *store.Tx, id string) string {
		if !isID(id) {
			return ""
		}
		text, _, _ := tx.On(store.Leases).Get(id)
		return text
	},
	Import: func(tx *store.Tx, id, text string) { tx.On(store.Leases).Set(id, text) },
}
