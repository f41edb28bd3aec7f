package keyspace

import (
	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/state/queries"
	"coordd/frontend/shard"
	"coordd/resp"
	"coordd/ring"
)

// ReadKey runs a single-key read with the usual consistency.
func (k *Reader) ReadKey(db int, args []string) resp.Reply {
	spec, refusal := k.Table().Resolve(args)
	if spec == nil {
		return refusal
	}
	return k.ViewSlot(slotOfKeys(spec, args), db, args)
}

// slotOfKeys returns the slot of a command's first key, or 0.
func slotOfKeys(spec *core.Spec, args []string) uint16 {
	for i := range spec.Keys.In(args) {
		return ring.SlotOf(args[i])
	}
	return 0
}

// ViewSlot runs a read in the group that serves a slot, and waits while the slot moves.
func (k *Reader) ViewSlot(slot uint16, db int, args []string) resp.Reply {
	ctx, cancel := k.Raft.RequestContext()
	defer cancel()
	cmds := [][]byte{core.EncodeCommand(nil, db, args)}
	for {
		m := k.Raft.Map()
		replies, err := shard.Read(ctx, k.Raft.Shard(m.Ring.Owner(slot)), cmds)
		if err == nil && !commands.IsWrongGroup(replies[0]) {
			return replies[0]
		}
		if err != nil || k.Raft.AwaitMap(ctx, m) != nil {
			return k.Raft.NoLeader()
		}
	}
}

// ReadOnlyScript implements session.Scripts.
func (k *Reader) ReadOnlyScript(spec *core.Spec, args []string) bool {
	ctx, cancel := k.Raft.RequestContext()
	defer cancel()
	cmd := core.EncodeCommand(nil, 0, queries.NoWrites(spec, args))
	replies, err := k.Raft.Shard(k.Raft.Map().Ring.Owner(slotOfKeys(spec, args))).View(ctx, [][]byte{cmd})
	return err == nil && replies[0].Int == 1
}
