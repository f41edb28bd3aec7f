package changes

import (
	"strings"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/internal/features"
	"coordd/internal/logcmd"
	"coordd/internal/syntax"
	"coordd/resp"
	"coordd/store"
)

var (
	errManyWatches = resp.Error("ERR too many watched keys and prefixes: a group keeps 1000000, each for up to twice changes-retention after its last use")
	errInternal    = resp.Error("ERR malformed request for the change history")
)

// Syntax describes the arguments of CHANGES.
var Syntax = syntax.NewUsage("changes", "<KEY key | PREFIX prefix> FROM cursor [COUNT count] [BLOCK ms]", nil)

// ReadSpec is the row of Query.Encode, for a view on a local replica.
var ReadSpec = core.Spec{
	Name: logcmd.ChangesRead, Arity: 5, Flags: core.Read | core.Internal, SinceFeature: features.V2, Since: "coordd", Data: readPage,
	Summary: "Reads one group's part of CHANGES.",
}

// Commands returns CHANGES and its internal commands. The group must be the first with slot state
// that changes keys, so that watches arrive at a slot's destination before those changes.
func Commands() core.Group {
	const internal = core.Write | core.Internal
	return core.Group{
		Name: "coordination", SlotStates: []core.SlotState{slotState}, BeginEntry: maintain, CommitChanges: commit,
		Specs: []core.Spec{
			{
				Name: "changes", Arity: -5, SinceFeature: features.V2, Traits: trait.ChangeFeed | trait.Keyless, Keys: core.Keys{Find: keyOf}, Since: "coordd",
				Flags: core.Read | core.Blocking | core.Movable | core.InSession | core.NoScript | core.NoMulti |
					core.NonDeterministic,
				Syntax:  Syntax.Syntax,
				Summary: "Returns the changes of a key or prefix after a cursor, once and in order. FROM 0 starts with the current state, and FROM $ now.",
			},
			{Name: logcmd.ChangesWatch, Arity: 2, Flags: internal, SinceFeature: features.V2, Since: "coordd", Data: watch, Summary: "Records the changes of a key or prefix."},
			{Name: logcmd.ChangesLimits, Arity: 3, Flags: internal, SinceFeature: features.V2, Since: "coordd", Data: setLimits, Summary: "Sets the limits of the change history."},
			ReadSpec,
			{
				Name: logcmd.ChangesParts, Arity: -4, Flags: core.Read | core.Internal, SinceFeature: features.V9, Since: "coordd", Data: readParts,
				Summary: "Reads one group's parts of transactions for CHANGES.",
			},
		},
	}
}

func keyOf(args []string) []int {
	if len(args) > 2 && strings.EqualFold(args[1], "KEY") {
		return []int{2}
	}
	return nil
}

// Watch returns the log command that registers or refreshes a watch, by its store.Watch.Name.
func Watch(name string) []string { return []string{logcmd.ChangesWatch, name} }

func watch(tx *store.Tx, args []string) resp.Reply {
	w, ok := store.ParseWatch(args[1])
	h := historyOf(tx)
	switch {
	case !ok:
		return errInternal
	case w.Pinned() && !tx.Slots().Owns(w.Key):
		return commands.WrongGroup()
	case tx.Watches().Len() >= maxWatches && !h.exists(args[1]):
		return errManyWatches
	}
	h.keep(w, tx.Changes())
	return resp.OK
}
