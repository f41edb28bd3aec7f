package script

import (
	"slices"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/ring"
)

// undeclared is what a run has done that resharding could make fail.
type undeclared struct {
	wholeKeyspace bool
	found         bool
	key           string // the first key, SORT pattern or lease outside the slot of the first declared key
}

// noteUndeclared records a call for reportUndeclared.
func (r *run) noteUndeclared(spec *core.Spec, args []string) {
	u := &r.undeclared
	if spec.Is(trait.ListsKeys) {
		u.wholeKeyspace = u.wholeKeyspace || !r.listsAcrossGroups()
	} else {
		u.wholeKeyspace = u.wholeKeyspace || spec.Flags&core.AllShards != 0
	}
	if r.Undeclared == nil || u.found {
		return
	}
	note := func(key string, oneSlot bool) {
		if !u.found && (!oneSlot || len(r.keys) == 0 || key != r.keys[0] && ring.SlotOf(key) != ring.SlotOf(r.keys[0])) {
			u.found, u.key = true, key
		}
	}
	for i := range spec.Keys.In(args) {
		note(args[i], true)
	}
	for _, pattern := range commands.SortPatterns(spec, args) {
		_, one := ring.SlotOfPattern(pattern)
		note(pattern, one)
	}
	if spec.Is(trait.ListsKeys) {
		note("*", false)
	}
	if spec.Is(trait.LeaseDo) {
		note(args[2], true)
	}
}

// reportUndeclared ends a run. One that was refused or ran on copies already spans groups.
func (r *run) reportUndeclared() {
	switch u := r.undeclared; {
	case r.Undeclared == nil, !u.wholeKeyspace && !u.found, r.refused.IsError(), r.tx.IsScratch(), commands.Replaying(r.tx):
	case u.wholeKeyspace:
		r.Undeclared([2]string{}, r.readOnly)
	case len(r.keys) == 0:
		r.Undeclared([2]string{"", u.key}, r.readOnly)
	case !slices.Contains(r.keys, u.key): // sessions count the scripts whose declared keys are in several slots
		r.Undeclared([2]string{r.keys[0], u.key}, r.readOnly)
	}
}
