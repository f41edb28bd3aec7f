package pubsub

import (
	"context"

	"coordd/frontend/shard"
	"coordd/internal/logcmd"
	"coordd/ring"
)

// ForgetName is the log command that drops a node's subscribers.
//
// Deprecated: A server sends it by itself when a node fails.
const ForgetName = logcmd.ForgetSubscribers

// Log is the log of one group of keys, as in shard.Group.
//
// Deprecated: Use Cluster.Cluster.
type Log interface {
	Propose(ctx context.Context, cmds [][]byte) (replies [][]byte, err error)
	ReadIndex(ctx context.Context) (nowMillis int64, err error)
}

// useFixedGroups lets one slot stand for all channels of a group, since owner need not
// follow the hash slots.
func (p *place) useFixedGroups(logs []Log, owner func(channel string) int) {
	m := &shard.Map{Ring: ring.New(max(len(logs), 1)), Groups: len(logs)}
	slot := map[int]uint16{}
	for s := range uint16(ring.Slots) {
		slot[m.Owner(s)] = s
	}
	p.slotMap = func() *shard.Map { return m }
	p.slotOf = func(channel string) uint16 { return slot[owner(channel)] }
	p.group = func(index int) shard.Group { return shard.Local(logs[index], nil) }
}
