package script

import (
	"slices"

	"coordd/commands"
	"coordd/ring"
)

// noteUndeclared reports the first call of a run that resharding could make fail.
func (r *run) noteUndeclared(spec *commands.Spec, args []string) {
	if r.Undeclared == nil || r.crossSlot || spec.Data == nil {
		return
	}
	var keys [2]string
	if len(r.keys) > 0 {
		keys[0] = r.keys[0]
	}
	for i := range spec.Keys.In(args) {
		if key := args[i]; len(r.keys) == 0 || key != keys[0] && ring.SlotOf(key) != ring.SlotOf(keys[0]) {
			r.crossSlot, keys[1] = true, key
			break
		}
	}
	if spec.Flags&commands.AllShards != 0 || spec.Name == "scan" {
		r.crossSlot, keys = true, [2]string{}
	}
	// Sessions count the scripts whose declared keys are in several slots.
	if r.crossSlot && !slices.Contains(r.keys, keys[1]) && !commands.Replaying(r.tx) {
		r.Undeclared(keys, r.readOnly)
	}
}
