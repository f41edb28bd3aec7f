package commands

import (
	"strconv"

	"coordd/commands/internal/core"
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

// Shortage is the set of resources, besides memory for data, that a group's nodes have run out of.
type Shortage = core.Shortage

// The shortages.
const (
	DiskLow      = core.DiskLow      // no more data
	DiskCritical = core.DiskCritical // no new coordination state either
	ReserveFull  = core.ReserveFull  // coordination state has used up its share of maxmemory
	HeadroomFull = core.HeadroomFull // writes that a full node accepts have used up their headroom
)

// ErrDiskFull is the reply to a command that needs more disk space than a node can spare.
var ErrDiskFull = core.ErrDiskFull

// ShortageOf returns the Shortage that was logged with the running command.
func ShortageOf(tx *store.Tx) Shortage { return core.ShortageOf(tx) }

// OutOfHeadroom reports whether the running command must add nothing.
func OutOfHeadroom(tx *store.Tx) bool { return core.OutOfHeadroom(tx) }

// FullError returns the reply to a growing command under Tx.Full.
func FullError(tx *store.Tx) resp.Reply {
	if ShortageOf(tx)&DiskLow != 0 {
		return ErrDiskFull
	}
	return ErrOOM
}

// PauseRepeats returns the internal command that stops or resumes a group's repeating SCHEDULE items.
func PauseRepeats(paused bool) []string {
	return []string{logcmd.PauseRepeats, strconv.FormatBool(paused)}
}

// RepeatsPaused reports the state that PauseRepeats has set.
func RepeatsPaused(tx *store.Tx) bool { return core.IsGroupFull(tx) }

// FullName is the internal command "coordd.full command arg...", which runs a
// command that arrived while the node was over maxmemory (Tx.Full).
const FullName = logcmd.Full

// Grows reports whether a command, or the command inside FENCE or LEASE DO, is DenyOOM.
func (t *Table) Grows(spec *Spec, args []string) bool {
	spec = t.unwrapped(spec, args)
	return spec != nil && spec.Flags&DenyOOM != 0 // the wrapper reports an unknown command
}

// OnlyMoves reports whether a command that Grows only moves an element to another key. From feature version 9,
// a full node accepts it, and its handler refuses a new key once the headroom is used up.
func (t *Table) OnlyMoves(spec *Spec, args []string) bool {
	spec = t.unwrapped(spec, args)
	return spec != nil && spec.Is(trait.OnlyMoves)
}

func (t *Table) unwrapped(spec *Spec, args []string) *Spec {
	if spec.Is(trait.Fence | trait.LeaseDo) {
		return t.ResolveFenced(spec, DecodeRequest(args).Inner)
	}
	return spec
}

// Overgrown reports whether a command must be refused because its entry has reached
// the growth limit. Commands that run in all groups, such as FUNCTION LOAD, are
// exempt.
func (t *Table) Overgrown(tx *store.Tx, spec *Spec, args []string) bool {
	return tx.Grown(0) > core.MaxEntryGrowth && spec.Flags&AllShards == 0 && t.Grows(spec, args)
}

func (t *Table) oomGroup() Group {
	return Group{Name: "verdicts", Specs: []Spec{
		{
			Name: FullName, Arity: -2, Flags: Write | Internal, Since: "coordd", Data: t.whenFull,
			Summary: "Runs a command that arrived while its node was above maxmemory.",
		},
		{
			Name: logcmd.Short, Arity: -3, Flags: Write | Internal, Since: "coordd", Data: t.whenShort,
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
