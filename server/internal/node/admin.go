package node

import (
	"errors"
	"math/rand/v2"

	"coordd/commands/session"
	"coordd/resp"
	"coordd/ring"
)

// saveAll snapshots every group in turn and returns when all are on disk.
func (n *Node) saveAll() (err error) {
	for id := range uint32(n.raft.Groups() + 1) {
		err = errors.Join(err, n.raft.Group(id).Snapshot())
	}
	return err
}

// readKey runs a single-key read with the usual consistency.
func (n *Node) readKey(db int, args []string) resp.Reply {
	spec, refusal := n.table.Resolve(args)
	if spec == nil {
		return refusal
	}
	id := firstGroup
	for i := range spec.Keys.In(args) {
		id = n.ring.Owner(ring.SlotOf(args[i]))
	}
	ctx, cancel := n.requestContext()
	defer cancel()
	now, err := n.raft.Group(uint32(id)).Read(ctx)
	if err != nil {
		return n.noLeader()
	}
	return n.engines[id].View(now, rand.Uint64(), db, spec, args)
}

// noLeader is the error reply for a request that timed out without a leader.
func (n *Node) noLeader() resp.Reply {
	return resp.Error(session.NoLeader(n.settings.RequestTimeout))
}
