package commands

import (
	"coordd/commands/internal/core"
	"coordd/resp"
	"coordd/store"
)

// The node that a client is connected to checks maxmemory before proposing. Log
// entries are applied regardless of memory, or nodes would diverge. A script's
// writes are not known in advance, so the result of the check is logged with it.
//
// Coordination commands are never refused, although some allocate a little. Freeing
// memory may depend on renewing leases and acknowledging items, and leases, tickets
// and reservations expire anyway.

// FullName is the internal command "coordd.full command arg...", which runs a
// command that arrived while the node was over maxmemory (Tx.Full).
const FullName = "coordd.full"

// WhenFull wraps a command in FullName.
func WhenFull(args []string) []string {
	return append([]string{FullName}, args...)
}

// Grows reports whether a command, or the command inside FENCE or LEASE DO, is DenyOOM.
func (t *Table) Grows(spec *Spec, args []string) bool {
	if spec.Name == "lease|do" {
		args = Inner(spec, args)
		if spec, _ = t.Resolve(args); spec == nil {
			return false // LEASE DO reports the error
		}
	}
	if inner := Fenced(spec, args); inner != nil {
		if spec = t.ResolveFenced(spec, inner); spec == nil {
			return false // FENCE reports the error
		}
	}
	return spec.Flags&DenyOOM != 0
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
			Summary: "Runs a command that came when memory was short.",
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
