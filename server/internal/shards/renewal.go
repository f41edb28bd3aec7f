package shards

import (
	"context"
	"time"

	"coordd/commands"
	"coordd/internal/renewal"
	"coordd/raftfsm"
	"coordd/store"
)

// pauseTimeout is how long a pause of the lease clock is of any use.
const pauseTimeout = time.Second

// pauseLeases stops the lease clocks of the other groups while a group that this node leads is stalled. A renewal
// in any of them may be waiting behind a command for that one.
func (c *Cluster) pauseLeases(stalled int, args []string) {
	raft := c.raft.Load()
	if raft == nil || raft.RegistryFeatureVersion() < store.FeatureV4 {
		return
	}
	if log := raft.Group(uint32(stalled)); log == nil || !log.Leads() {
		return
	}
	cmds := [][]byte{commands.EncodeCommand(nil, 0, args)}
	for id := First; id <= c.Map().Groups; id++ {
		if id == stalled {
			continue
		}
		go func() { // ends with its timeout
			ctx, cancel := context.WithTimeout(context.Background(), pauseTimeout)
			defer cancel()
			_, _ = c.Shard(id).Propose(raftfsm.Renewal(ctx), cmds) // the next one follows soon
		}()
	}
}

// confirmEarly follows an early proposal that has ended with renewal.ErrCommitted. The entries before it may take
// its slots away, and then only apply can tell.
func (g *group) confirmEarly(ctx context.Context, cmds [][]byte) ([][]byte, error) {
	if g.cluster.cfg.KeepsSlots(ctx, g.id) {
		return nil, renewal.ErrCommitted
	}
	return g.Propose(renewal.Early(ctx, false), cmds)
}
