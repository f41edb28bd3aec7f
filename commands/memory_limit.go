package commands

import (
	"strconv"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/trait"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

// The node that a client is connected to checks maxmemory before proposing. Log
// entries are applied regardless of memory, or nodes would diverge. A script's
// writes are not known in advance, so the result of the check is logged with it.
//
// Other shortages are logged in the same way. Only apply can tell a new lock from a
// renewal, so the coordination commands check them there.

// FullError returns the reply to a growing command under Tx.Full.
func FullError(tx *store.Tx) resp.Reply {
	if core.ShortageOf(tx)&core.DiskLow != 0 {
		return core.ErrDiskFull
	}
	return errs.OOM
}

// PauseRepeats returns the internal command that stops or resumes a group's repeating SCHEDULE items.
func PauseRepeats(paused bool) []string {
	return []string{logcmd.PauseRepeats, strconv.FormatBool(paused)}
}

// FullName is the internal command "coordd.full command arg...", which runs a
// command that arrived while the node was over maxmemory (Tx.Full).
const FullName = logcmd.Full

// Grows reports whether a command, or the command inside FENCE or LEASE DO, is DenyOOM.
func (t *Table) Grows(spec *core.Spec, args []string) bool {
	spec = t.unwrapped(spec, args)
	return spec != nil && spec.Flags&core.DenyOOM != 0 // the wrapper reports an unknown command
}

// OnlyMoves reports whether a command that Grows only moves an element to another key. From feature version 9,
// a full node accepts it, and its handler refuses a new key once the headroom is used up.
func (t *Table) OnlyMoves(spec *core.Spec, args []string) bool {
	spec = t.unwrapped(spec, args)
	return spec != nil && spec.Is(trait.OnlyMoves)
}

func (t *Table) unwrapped(spec *core.Spec, args []string) *core.Spec {
	if spec.Is(trait.Fence | trait.LeaseDo) {
		return t.ResolveFenced(spec, DecodeRequest(args).Inner)
	}
	return spec
}

// Overgrown reports whether a command must be refused because its entry has reached
// the growth limit. Commands that run in all groups, such as FUNCTION LOAD, are
// exempt.
func (t *Table) Overgrown(tx *store.Tx, spec *core.Spec, args []string) bool {
	return tx.Grown(0) > core.MaxEntryGrowth && spec.Flags&core.AllShards == 0 && t.Grows(spec, args)
}

func (t *Table) oomGroup() core.Group {
	return core.Group{Name: "verdicts", Specs: []core.Spec{
		{
			Name: FullName, Arity: -2, Flags: core.Write | core.Internal, Since: "coordd", Data: t.whenFull,
			Summary: "Runs a command that arrived while its node was above maxmemory.",
		},
		{
			Name: logcmd.Short, Arity: -3, Flags: core.Write | core.Internal, Since: "coordd", Data: t.whenShort,
			Summary: "Runs a command that arrived during a shortage of disk space or reserved memory.",
		},
	}}
}

func (t *Table) whenFull(tx *store.Tx, args []string) resp.Reply {
	tx.SetFull(true)
	reply := t.Run(tx, args[1:])
	tx.Done()
	tx.SetFull(false)
	return reply
}

func (t *Table) whenShort(tx *store.Tx, args []string) resp.Reply {
	shortage, _ := strconv.ParseUint(args[1], 10, 8)
	tx.SetShortage(uint8(shortage))
	defer tx.SetShortage(0)
	return t.Run(tx, args[2:])
}
