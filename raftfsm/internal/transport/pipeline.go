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

func newFailFastPipeline(inner raft.AppendPipeline, onSuccess func(raft.AppendFuture)) *failFastPipeline {
	ctx, stop := context.WithCancel(context.Background())
	p := &failFastPipeline{inner, make(chan raft.AppendFuture), stop}
	go p.relay(ctx.Done(), onSuccess)
	return p
}

func (p *failFastPipeline) relay(closed <-chan struct{}, onSuccess func(raft.AppendFuture)) {
	for {
		var reply raft.AppendFuture
		select {
		case reply = <-p.AppendPipeline.Consumer():
		case <-closed:
			return
		}
		if reply.Response().Success {
			onSuccess(reply)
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

// maxPipelineLag is how many entries a pipeline may leave unsent.
const maxPipelineLag = 4 * MaxAppendEntries

// ErrBehind makes raft fall back from pipelining. It is routine and not worth logging.
var ErrBehind = errors.New("the node is too far behind for a pipeline")

// pipeline refuses to serve a lagging follower. In an idle group raft's pipeline sends only
// one request per CommitTimeout, whereas its fallback sends them back to back.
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
	record := func(f raft.AppendFuture) { t.followers.replied(id, f.Request(), f.Response()) }
	return pipeline{newFailFastPipeline(p, record), t}, nil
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

// fullPipelineTimeout, plus the write time of large entries, exceeds any response time.
const fullPipelineTimeout = 2 * RPCTimeout

// send bounds the wait for a full pipeline, which raft does not interrupt at shutdown.
func (p pipeline) send(req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	timeout := fullPipelineTimeout + 2*storage.WriteTime(storage.DataSize(req.Entries)) // the previous request may be as large
	t := time.AfterFunc(timeout, func() { _ = p.AppendPipeline.Close() })               // unblocks the send
	defer t.Stop()
	return p.AppendPipeline.AppendEntries(req, resp)
}
