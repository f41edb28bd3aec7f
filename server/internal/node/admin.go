package node

import (
	"context"
	"errors"
	"math/rand/v2"

	"coordd/commands"
	"coordd/commands/session"
	"coordd/commands/shard"
	"coordd/resp"
	"coordd/ring"
)

// saveAll snapshots every local replica in turn and returns when all are on disk.
func (n *Node) saveAll() (err error) {
	for _, g := range n.monitoredGroups() {
		err = errors.Join(err, g.Snapshot())
	}
	return err
}

// readKey runs a single-key read with the usual consistency.
func (n *Node) readKey(db int, args []string) resp.Reply {
	spec, refusal := n.table.Resolve(args)
	if spec == nil {
		return refusal
	}
	return n.viewSlot(slotOfKeys(spec, args), db, args)
}

// slotOfKeys returns the slot of a command's first key, or 0.
func slotOfKeys(spec *commands.Spec, args []string) uint16 {
	for i := range spec.Keys.In(args) {
		return ring.SlotOf(args[i])
	}
	return 0
}

// viewSlot runs a read in the group that serves a slot, and waits while the slot moves.
func (n *Node) viewSlot(slot uint16, db int, args []string) resp.Reply {
	ctx, cancel := n.requestContext()
	defer cancel()
	cmds := [][]byte{commands.EncodeCommand(nil, db, args)}
	for {
		m := n.shards.Map()
		replies, err := readGroup(ctx, n.shards.Group(m.Owner(slot)), cmds)
		if err == nil && !commands.IsWrongGroup(replies[0]) {
			return replies[0]
		}
		if err != nil || n.shards.AwaitMap(ctx, m) != nil {
			return n.noLeader()
		}
	}
}

// readGroup is Group.View at the configured read consistency.
func readGroup(ctx context.Context, g shard.Group, cmds [][]byte) ([]resp.Reply, error) {
	if g.Engine() != nil {
		now, err := g.Read(ctx)
		if err != nil {
			return nil, err
		}
		if e := g.Engine(); e != nil {
			return e.ViewEncoded(now, rand.Uint64(), cmds)
		}
	}
	return g.View(ctx, cmds)
}

// noLeader is the error reply for a request that timed out without a leader.
func (n *Node) noLeader() resp.Reply {
	return resp.Error(session.NoLeader(n.settings.RequestTimeout))
}
