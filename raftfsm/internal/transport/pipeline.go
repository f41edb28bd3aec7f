package transport

import (
	"context"
	"errors"
	"time"

	"github.com/hashicorp/raft"

	"coordd/raftfsm/internal/storage"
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

// behind is how many entries a pipeline may leave unsent: some messages' worth, as
// there are while entries come faster than they are sent.
const maxPipelineLag = 4 * MaxAppendEntries

// ErrBehind has raft leave the pipeline.
var ErrBehind = errors.New("the node is too far behind for a pipeline")

// pipeline is a pipeline of raft's for a node that keeps up.
type pipeline struct {
	raft.AppendPipeline
	t *Transport
}

// AppendEntriesPipeline implements raft.Transport.
func (t *Transport) AppendEntriesPipeline(id raft.ServerID, addr raft.ServerAddress) (raft.AppendPipeline, error) {
	p, err := t.NetworkTransport.AppendEntriesPipeline(id, joinTarget(id, addr))
	if err != nil {
		return nil, err
	}
	return pipeline{newFailFastPipeline(p), t}, nil
}

// AppendEntries implements raft.AppendPipeline.
func (p pipeline) AppendEntries(req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	if p.t.DiskStalled() {
		return nil, ErrDiskStalled
	}
	last, err := p.t.cfg.Log.LastIndex()
	if err == nil && last > req.PrevLogEntry+uint64(len(req.Entries))+maxPipelineLag {
		return nil, ErrBehind
	}
	limitSize(req)
	return p.send(req, resp)
}

// fullPipelineTimeout is how long a pipeline may be full before it is given up, beside what large
// entries take: longer than any answer may take.
const fullPipelineTimeout = 2 * RPCTimeout

// send bounds the wait for a full pipeline, which raft does not interrupt at shutdown.
func (p pipeline) send(req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	timeout := fullPipelineTimeout + 2*storage.WriteTime(storage.DataSize(req.Entries)) // the message before may be as large
	t := time.AfterFunc(timeout, func() { _ = p.AppendPipeline.Close() })               // it ends what waits, and no error can
	defer t.Stop()
	return p.AppendPipeline.AppendEntries(req, resp)
}
