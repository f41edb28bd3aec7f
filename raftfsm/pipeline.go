package raftfsm

import (
	"context"

	"github.com/hashicorp/raft"
)

// failFastPipeline closes itself after a lost or negative reply. Raft stops reading
// replies at that point but may go on sending, and then blocks on the full pipeline,
// which stalls replication to that follower and shutdown.
type failFastPipeline struct {
	raft.AppendPipeline
	replies chan raft.AppendFuture
	stop    context.CancelFunc // ends relay
}

func newFailFastPipeline(inner raft.AppendPipeline) *failFastPipeline {
	ctx, stop := context.WithCancel(context.Background())
	p := &failFastPipeline{inner, make(chan raft.AppendFuture), stop}
	go p.relay(ctx.Done())
	return p
}

func (p *failFastPipeline) relay(closed <-chan struct{}) {
	for {
		var reply raft.AppendFuture
		select {
		case reply = <-p.AppendPipeline.Consumer():
		case <-closed:
			return
		}
		select {
		case p.replies <- reply:
		case <-closed:
			return
		}
		if resp := reply.Response(); !resp.Success || resp.Term > reply.Request().Term {
			_ = p.Close() // raft's pipeline never fails to close
			return
		}
	}
}

// Consumer implements raft.AppendPipeline.
func (p *failFastPipeline) Consumer() <-chan raft.AppendFuture { return p.replies }

// Close implements raft.AppendPipeline.
func (p *failFastPipeline) Close() error {
	p.stop()
	return p.AppendPipeline.Close()
}
