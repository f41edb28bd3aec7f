package block

import (
	"context"

	"coordd/commands"
	"coordd/frontend/shard"
	"coordd/internal/submit"
	"coordd/resp"
)

// Log is the log of one group, as in shard.Group.
//
// Deprecated: Use Node.Cluster.
type Log interface {
	Propose(ctx context.Context, cmds [][]byte) (replies [][]byte, err error)
	Read(ctx context.Context) (nowMillis int64, err error)
}

// notifyingLog adds ProposeNotify to a Log.
type notifyingLog struct{ Log }

// ProposeNotify calls queued once cmds have their position or, if the log cannot tell, just before.
func (l notifyingLog) ProposeNotify(ctx context.Context, cmds [][]byte, queued func()) ([][]byte, error) {
	if log, ok := l.Log.(submit.Notifier); ok {
		return log.ProposeNotify(ctx, cmds, queued)
	}
	queued()
	return l.Propose(ctx, cmds)
}

// Group is one group of keys.
//
// Deprecated: Use Node.Cluster.
type Group struct {
	Log    Log
	Engine *commands.Engine
}

func fixedCluster(of []Group) shard.Cluster {
	groups := make([]shard.Group, len(of))
	for i, g := range of {
		groups[i] = shard.Local(notifyingLog{g.Log}, g.Engine)
	}
	return shard.Fixed(groups, nil) // each Request names its group
}

// Block is BlockNotify without queued.
//
// Deprecated: Use Wait.
func (b *Blocker) Block(c *commands.Client, group, db int, spec *commands.Spec, args []string, gone func() <-chan struct{}, again func()) (resp.Reply, error) {
	return b.BlockNotify(c, group, db, spec, args, gone, again, func() {})
}

// BlockNotify is BlockAcross without try.
//
// Deprecated: Use Wait.
func (b *Blocker) BlockNotify(c *commands.Client, group, db int, spec *commands.Spec, args []string, gone func() <-chan struct{}, again, queued func()) (resp.Reply, error) {
	return b.BlockAcross(c, group, db, spec, args, gone, again, queued, nil)
}

// BlockAcross is Wait with the fields of a Request. It replies commands.WrongGroup for Moved.
//
// Deprecated: Use Wait.
func (b *Blocker) BlockAcross(c *commands.Client, group, db int, spec *commands.Spec, args []string,
	gone func() <-chan struct{}, again, queued func(), try func(args []string, last bool) (resp.Reply, error),
) (resp.Reply, error) {
	if again == nil {
		again = func() {}
	}
	o := b.Wait(Request{Client: c, Group: group, DB: db, Spec: spec, Args: args, Gone: gone, Reread: again, Queued: queued, Transact: try})
	return o.Reply, o.Err
}

// admitter is a cluster that limits blocked clients as release 0.5.0 documented; see Node.Cluster.
type admitter interface{ AdmitsBlocked() bool }

// checkAdmission ends the wait of a client that the cluster does not admit.
func (b *Blocker) checkAdmission(s *sleeper) {
	if b.limit.AdmitsBlocked() {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(s.unblock) == 0 {
		s.refusal = "OOM this node has no memory for another blocked client; raise 'maxmemory' or use another node"
		s.interrupt(forbidden)
	}
}
