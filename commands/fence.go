package commands

import (
	"strings"

	"coordd/commands/core"
	"coordd/commands/internal/coordination/fence"
	"coordd/commands/trait"
	"coordd/internal/features"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

// fencedAt is where the command stands in the arguments of FENCE.
const fencedAt = 3

// fences is a group of the table's, because FENCE carries out other rows.
//
// As LOCK it is not refused when memory is short (DenyOOM): the command in it
// may be the one that makes room.
func (t *Table) fences() core.Group {
	return core.Group{Name: "coordination", Specs: []core.Spec{
		{
			Name: "fence", Arity: -fencedAt - 1, Flags: core.Write | core.Movable, Traits: trait.MayPublish | trait.Fence, Keys: core.Keys{First: 1, Last: 1, Step: 1, Find: t.fenceKeys}, KeyMode: "RW update", Since: "coordd", Data: t.fence,
			Syntax:  "name token command [arg ...]",
			Summary: "Runs a write only if the fencing token is still valid for the lock.",
		},
		{
			Name: logcmd.FenceTrim, Arity: -1, Flags: core.Write | core.Internal, SinceFeature: features.V2, Since: "coordd", Data: fence.Trim,
			Syntax:  "[limit]",
			Summary: "Trims the fence records of released locks.",
		},
		{
			Name: CheckFenceName, Arity: 3, Flags: core.Write | core.Internal, SinceFeature: features.V3, Since: "coordd", Data: checkFence,
			Summary: "Checks the token of a FENCE whose command runs in other groups.",
		},
	}}
}

// CheckFenceName is the internal command "coordd.check-fence name token", which is FENCE without a command.
const CheckFenceName = logcmd.CheckFence

func checkFence(tx *store.Tx, args []string) resp.Reply {
	token, ok := parseFenceToken(args[2])
	if !ok {
		return errFenceToken
	}
	if refusal := fence.Check(tx, args[1], token); refusal.IsError() {
		return refusal
	}
	return resp.OK
}

func parseFenceToken(text string) (token uint64, ok bool) {
	n, ok := core.ParseInt(text)
	return uint64(n), ok && n > 0
}

// Fenced is the command in the arguments of FENCE, or nil where spec, which has
// let them pass, is another one. Whoever judges commands judges that one as well.
func Fenced(spec *core.Spec, args []string) []string {
	if spec.Name != "fence" {
		return nil
	}
	return args[fencedAt:]
}

// fenceKeys are the name and the keys of the command. Channels of PUBLISH are
// among them: they have to be of the same group.
func (t *Table) fenceKeys(args []string) []int {
	return t.fenceKeysAt(args, features.Latest)
}

func (t *Table) fenceKeysAt(args []string, featureVersion int) []int {
	keys := []int{1}
	if len(args) <= fencedAt {
		return keys
	}
	if spec, _ := t.fenced(args[fencedAt:], featureVersion); spec != nil {
		for i := range spec.Keys.In(args[fencedAt:]) {
			keys = append(keys, fencedAt+i)
		}
	}
	return keys
}

// fenced finds the row of a command that FENCE is to carry out, or says why it
// may not.
func (t *Table) fenced(args []string, featureVersion int) (*core.Spec, resp.Reply) {
	spec, refusal := t.resolvePublic(args, featureVersion)
	switch {
	case spec == nil:
		return nil, refusal
	case spec.Name == "fence": // before its own command is looked at: the depth is the client's
		return nil, errFenceNested
	case strings.HasPrefix(spec.Name, "lease|"):
		return nil, errNotFenced(spec.Name, "write LEASE DO id FENCE ... instead")
	case spec.Data == nil:
		return nil, errNotFenced(spec.Name, "it is no command on data")
	case spec.Flags&(core.Write|core.MayRead) == 0:
		return nil, errNotFenced(spec.Name, "it only reads")
	case spec.Flags&core.AllShards != 0:
		return nil, errNotFenced(spec.Name, "it concerns all groups of keys")
	case featureVersion < features.V2 && hasClaimOption(spec, args): // fails instead of waiting
	case spec.Flags&core.Blocking != 0:
		if _, waits := BlockTimeout(spec, args); waits {
			return nil, errNotFenced(spec.Name, "it would wait")
		}
	}
	return spec, resp.Reply{}
}

// fence answers what its command answers. If that fails, the record is
// updated all the same.
func (t *Table) fence(tx *store.Tx, args []string) resp.Reply {
	token, ok := parseFenceToken(args[2])
	if !ok {
		return errFenceToken
	}
	spec, refusal := t.fenced(args[fencedAt:], tx.FeatureVersion())
	if spec == nil {
		return refusal
	}
	if refusal := fence.Check(tx, args[1], token); refusal.IsError() {
		return refusal
	}
	return core.RunUntracked(spec, tx, args[fencedAt:])
}

// FenceStatus reports the state of trimming.
func (e *Engine) FenceStatus() FenceStatus {
	e.mu.RLock()
	defer e.mu.RUnlock()
	tx := e.store.View(0)
	defer tx.View().Release()
	return fence.StatusOf(tx)
}

// DefaultFenceMaxReleased is how many records of released locks a group keeps until logcmd.FenceTrim sets another limit.
const DefaultFenceMaxReleased = fence.DefaultMaxReleased

// FenceStatus describes the trimming of one group's fence records.
type FenceStatus = fence.Status

// FenceRecordCount returns how many lock names FENCE remembers.
func FenceRecordCount(tx *store.Tx) int { return fence.RecordCount(tx) }
