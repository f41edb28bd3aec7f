package block

import (
	"coordd/commands"
	blockstate "coordd/commands/state/block"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

// This file gives the replicated half, commands/state/block, its public names.

// ForgetName is the log command that removes a node's clients. The node sends it when it starts, and a leader
// when the node is unreachable.
const ForgetName = logcmd.Forget

// Groups returns the log commands of blocked clients.
func (b *Blocker) Groups() []commands.Group {
	return []commands.Group{blockstate.New(b.table).Commands()}
}

// Wake is the engine's Waker.
func (b *Blocker) Wake(tx *store.Tx, touched []store.Touch) {
	blockstate.New(b.table).Wake(tx, touched)
}

// FailWaiters gives the clients at some places an error reply, because their lease has ended.
func (b *Blocker) FailWaiters(tx *store.Tx, places []string, reply resp.Reply) {
	blockstate.New(b.table).Fail(tx, places, reply)
}

// EffectDecoders returns the decoders of this package's effects, by name.
func EffectDecoders() map[string]func([]byte) (any, error) { return blockstate.EffectDecoders() }

// Knows reports whether clients of a node wait in a group, as far as this node has applied the log. For a node
// that was removed, and so will never ask for them, kept replies count too.
func Knows(group *commands.Engine, node string, removed bool) (known bool) {
	group.Inspect(0, func(tx *store.Tx) { known = blockstate.HasClients(tx, node, removed) })
	return known
}

// ForgetAll returns the log commands that drop the blocked clients of all nodes and put the
// elements in escrow back. Delivered results stay taken: they may have been acknowledged.
func ForgetAll(tx *store.Tx) (cmds [][]string) { return blockstate.ForgetAll(tx) }

// RevertEscrows undoes, on a copy, the blocking commands whose replies are still in escrow. It returns the keys
// that it has copied from view to scratch, and those of the commands that later writes have made irreversible.
func RevertEscrows(view, scratch *store.Tx) (changed map[string]bool, failed []string) {
	return blockstate.RevertEscrows(view, scratch)
}
