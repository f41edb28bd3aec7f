package commands

import (
	"slices"
	"strings"

	"coordd/commands/core"
	"coordd/commands/internal/coordination/fence"
	"coordd/commands/internal/coordination/once"
	"coordd/commands/internal/coordination/queue"
	"coordd/commands/trait"
	"coordd/internal/features"
	"coordd/internal/logcmd"
	"coordd/internal/slots"
	"coordd/resp"
	"coordd/store"
)

// SlotStates returns the hooks of fences, queues and ONCE, then those of the table's groups. The
// caller must not change the slice.
func (t *Table) SlotStates() []core.SlotState { return t.slotStates }

// SlotStates returns the hooks of the engine's table.
func (e *Engine) SlotStates() []core.SlotState { return e.table.slotStates }

func slotStatesOf(groups []core.Group) []core.SlotState {
	all := []core.SlotState{fence.SlotState, queue.SlotState, once.SlotState}
	for _, g := range groups {
		all = append(all, g.SlotStates...)
	}
	return all
}

// SlotsChanged is an effect: the source of a move has lost slots, or its destination has
// gained them. It precedes the effects of the SlotState hooks.
type SlotsChanged struct {
	Lost, Gained slots.Set
	From, To     int    // group indexes, from 0
	Release      uint64 // index of the entry at which the source lost the slots
}

// The internal command "coordd.slots set command arg..." runs a keyspace-wide command on those
// slots of the set that the group serves, if there are any. SlotsViewName is the read-only form.
const (
	SlotsName     = logcmd.Slots
	SlotsViewName = logcmd.SlotsView
)

// InSlots wraps a command in SlotsName or SlotsViewName.
func InSlots(set slots.Set, readOnly bool, args []string) []string {
	name := SlotsName
	if readOnly {
		name = SlotsViewName
	}
	return append([]string{name, set.String()}, args...)
}

// Covered splits the reply to InSlots into the slots on which the command ran and its own
// reply. A logged DEL, UNLINK, EXISTS or TOUCH replies alike if only some keys are served.
func Covered(reply resp.Reply) (set slots.Set, inner resp.Reply, ok bool) {
	if reply.Kind != resp.ArrayKind || len(reply.Elems) != 2 {
		return set, reply, false
	}
	set, err := slots.Parse(reply.Elems[0].Str)
	return set, reply.Elems[1], err == nil
}

func (t *Table) slotsGroup() core.Group {
	return core.Group{Name: "slots", Specs: []core.Spec{
		{Name: SlotsName, Arity: -3, Flags: core.Write | core.Internal, SinceFeature: features.V2, Since: "coordd", Data: t.inSlots, Summary: "Runs a command on some slots."},
		{Name: SlotsViewName, Arity: -3, Flags: core.Read | core.Internal, SinceFeature: features.V2, Since: "coordd", Data: t.inSlots, Summary: "Runs a read on some slots."},
	}}
}

func (t *Table) inSlots(tx *store.Tx, args []string) resp.Reply {
	set, err := slots.Parse(args[1])
	if err != nil {
		return resp.Error("ERR " + err.Error())
	}
	reply := resp.Null
	covered := tx.Slots().Within(set, func() { reply = t.Run(tx, args[2:]) })
	if _, held := HeldName(reply); held {
		return reply
	}
	return resp.Array(resp.Bulk(covered.String()), reply)
}

// Serves reports whether the group serves all slots that a command names. Outside InSlots, a
// keyspace-wide command names every slot.
func Serves(tx *store.Tx, spec *core.Spec, args []string) bool {
	return tx.Slots().ServesAll() || servesKeys(tx, spec, args)
}

func servesKeys(tx *store.Tx, spec *core.Spec, args []string) bool {
	for i := range spec.Keys.In(args) {
		if !tx.Slots().Serves(args[i]) {
			return false
		}
	}
	switch {
	case spec.Is(trait.Scan | trait.Listing):
		return tx.Slots().Scoped()
	case spec.Is(trait.Patterns | trait.Fence):
		return !slices.ContainsFunc(SortPatterns(spec, args), func(pattern string) bool {
			prefix, _, _ := strings.Cut(pattern, "*")
			_, tagged, _ := strings.Cut(prefix, "{")
			return strings.IndexByte(tagged, '}') < 1 || !tx.Slots().Serves(prefix)
		})
	}
	return spec.Flags&core.AllShards == 0 || tx.Slots().Scoped()
}

// runServedPart answers a command that Serves rejects. One that adds up a result per key runs
// on the served keys, or else the next command of a pipeline could overtake it on those. A
// batch, which is what has a budget, stops instead. Nodes now send such commands only in batches.
func runServedPart(tx *store.Tx, spec *core.Spec, args []string) resp.Reply {
	if spec.Flags&(core.MultiShard|core.AggSum) != core.MultiShard|core.AggSum || tx.Cost().Budget > 0 || tx.Holds().Any() {
		return WrongGroup()
	}
	keys := slices.DeleteFunc(slices.Clone(args[1:]), func(key string) bool { return !tx.Slots().Serves(key) })
	if len(keys) == 0 {
		return WrongGroup()
	}
	served, _ := tx.Slots().Served()
	return resp.Array(resp.Bulk(served.String()), core.RunLimited(spec, tx, append(args[:1:1], keys...)))
}

// viewIfServed runs a read, or refuses it.
func viewIfServed(tx *store.Tx, spec *core.Spec, args []string) resp.Reply {
	if refusal := refuseView(tx, spec, args); refusal.IsError() {
		return refusal
	}
	if !core.NeedsLimits(spec, args) {
		return spec.Run(tx, args)
	}
	return core.RunRequest(spec, tx, func() resp.Reply { return spec.Run(tx, args) })
}

// refuseView returns the refusal of a command whose keys are not served or are held, or the zero Reply.
func refuseView(tx *store.Tx, spec *core.Spec, args []string) resp.Reply {
	switch {
	case !Serves(tx, spec, args):
		return WrongGroup()
	case tx.Holds().Any():
		return RefuseHeld(tx, spec, args)
	}
	return resp.Reply{}
}

// servesTransaction is Serves for everything that is watched or queued.
func (t *Table) servesTransaction(tx *store.Tx, work *Transaction) bool {
	if _, restricted := tx.Slots().Served(); !restricted {
		return true
	}
	for _, c := range work.Calls {
		args := DecodeRequest(c.Args).Command
		if spec, _ := t.resolve(args, tx.FeatureVersion()); spec != nil && !Serves(tx, spec, args) {
			return false
		}
	}
	return !slices.ContainsFunc(work.Watched, func(w Watched) bool { return !tx.Slots().Serves(w.Key) })
}

// refuseHeldIn is RefuseHeld for everything that is watched or queued.
func (t *Table) refuseHeldIn(tx *store.Tx, work *Transaction) resp.Reply {
	if !tx.Holds().Any() {
		return resp.Reply{}
	}
	for _, c := range work.Calls {
		args := DecodeRequest(c.Args).Command
		if spec, _ := t.resolve(args, tx.FeatureVersion()); spec != nil {
			if refusal := RefuseHeld(tx.On(c.DB), spec, args); refusal.IsError() {
				return refusal
			}
		}
	}
	for _, w := range work.Watched {
		if tx.Holds().Has(w.Key) && !tx.On(w.DB).Holds().Readable(w.Key) || tx.KeyspaceHold().Blocks(true) {
			return core.Held(w.Key)
		}
	}
	return resp.Reply{}
}

// A group that does not serve a command's slot changes nothing and gives this reply. The
// node that sent the command routes it again, so clients never see it. Scripts cannot
// produce it.
const wrongGroup = "WRONGGROUP the slot is moving or belongs to another group"

// WrongGroup returns the refusal of a group that does not serve a slot.
func WrongGroup() resp.Reply { return resp.Error(wrongGroup) }

// From feature version 3 there are two more such refusals, and apply stops a batch at any of the three.
const spansPrefix = "WRONGGROUP other groups are needed: "

// HeldAll returns the refusal of a command that cannot run while any key is held.
func HeldAll() resp.Reply { return resp.Error(core.HeldPrefix + AllKeys) }

// HeldName returns the HoldName that a refusal says to wait for.
func HeldName(reply resp.Reply) (name string, ok bool) {
	name, ok = strings.CutPrefix(reply.Str, core.HeldPrefix)
	return name, ok && reply.IsError()
}

// Spans returns the refusal of a script that needs the keys of other groups. failure is the error
// for a client whose commands must stay within one.
func Spans(failure string) resp.Reply { return resp.Error(spansPrefix + failure) }

// SpansFailure is the inverse of Spans.
func SpansFailure(reply resp.Reply) (failure string, ok bool) {
	if failure, ok = strings.CutPrefix(reply.Str, spansPrefix); !ok || !reply.IsError() {
		return "", false
	}
	return failure, true
}

// IsWrongGroup reports whether a reply is one of the refusals.
func IsWrongGroup(reply resp.Reply) bool { return reply.IsError() && isRefusal(reply.Str) }

// IsWrongGroupWire is IsWrongGroup for a reply from the log.
func IsWrongGroupWire(reply []byte) bool {
	return len(reply) > 3 && reply[0] == '-' && isRefusal(core.UnsafeString(reply[1:len(reply)-2]))
}

func isRefusal(text string) bool {
	return text == wrongGroup || strings.HasPrefix(text, core.HeldPrefix) || strings.HasPrefix(text, spansPrefix)
}

const unconfirmedLease = "CROSSSLOT the lease is kept by another Raft group than the key; with several groups, call LEASE DO outside scripts"

// UnconfirmedLease returns the refusal of a LEASE DO whose lease is in another group and was not
// confirmed there. Outside scripts and transactions, the sender confirms it and tries again.
func UnconfirmedLease() resp.Reply { return resp.Error(unconfirmedLease) }

// IsUnconfirmedLeaseWire reports whether a reply from the log is UnconfirmedLease.
func IsUnconfirmedLeaseWire(reply []byte) bool { return string(reply) == "-"+unconfirmedLease+"\r\n" }

// IsUnconfirmedLease reports whether a reply is UnconfirmedLease.
func IsUnconfirmedLease(reply resp.Reply) bool {
	return reply.IsError() && reply.Str == unconfirmedLease
}
