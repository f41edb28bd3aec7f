package transport

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"coordd/internal/wait"
)

const (
	// PipelineDepth is how many requests to one follower may be unanswered.
	PipelineDepth = 4
	// maxPipelineLag is how many entries a pipeline may leave unsent.
	maxPipelineLag = 4 * MaxAppendEntries
)

// ErrBehind makes raft fall back from pipelining. It is routine and not worth logging.
var ErrBehind = errors.New("the node is too far behind for a pipeline")

// pipeline sends a group's entries to one follower without waiting for each reply.
//
// It closes itself after a lost or negative reply, because raft then stops reading replies but
// may go on sending. It refuses to serve a lagging follower: in an idle group raft's pipeline
// sends only one request per CommitTimeout, whereas its fallback sends them back to back.
type pipeline struct {
	t    *Transport
	id   raft.ServerID
	addr raft.ServerAddress

	slots   chan struct{}          // one for each request whose reply raft has not taken
	replies chan raft.AppendFuture // has room for all
	idling  atomic.Bool            // an idle request is outstanding; it has no slot
	closed  chan struct{}
	close   func()

	// Used by the sending goroutine only.
	commit uint64    // the commit index that was sent last
	repeat time.Time // when it is due to be sent again
}

// AppendEntriesPipeline implements raft.Transport.
func (t *Transport) AppendEntriesPipeline(id raft.ServerID, addr raft.ServerAddress) (raft.AppendPipeline, error) {
	p := &pipeline{
		t: t, id: id, addr: addr, closed: make(chan struct{}),
		slots: make(chan struct{}, PipelineDepth), replies: make(chan raft.AppendFuture, PipelineDepth+1),
	}
	p.close = sync.OnceFunc(func() { close(p.closed) })
	return p, nil
}

// Consumer implements raft.AppendPipeline.
func (p *pipeline) Consumer() <-chan raft.AppendFuture { return p.replies }

// Close implements raft.AppendPipeline.
func (p *pipeline) Close() error {
	p.close()
	return nil
}

// AppendEntries implements raft.AppendPipeline. Raft does not use the returned future.
func (p *pipeline) AppendEntries(req *raft.AppendEntriesRequest, _ *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	t := p.t
	if len(req.Entries) == 0 && req.PrevLogEntry == p.commit { // the follower knows that all is committed
		t.idleGate.holdPipeline(p.commit, p.repeat, p.closed)
	}
	select {
	case <-p.closed:
		return nil, raft.ErrPipelineShutdown
	default:
	}
	if err := t.prepare(p.id, req); err != nil {
		return nil, err
	}
	last, err := t.cfg.Log.LastIndex()
	if err == nil && last > req.PrevLogEntry+uint64(len(req.Entries))+maxPipelineLag {
		return nil, ErrBehind
	}
	f := &appendFuture{pipeline: p, req: req, start: time.Now()}
	shared := fitsShared(req)
	// The commit index is repeated for a follower that restarts, once everything before it has been answered.
	f.idle = shared && len(req.Entries) == 0 && req.LeaderCommitIndex == p.commit && len(p.slots) == 0
	p.commit = req.LeaderCommitIndex
	switch {
	case f.idle && (f.start.Before(p.repeat) || p.idling.Swap(true)):
		if f.start.Sub(p.repeat) > RPCTimeout-repeatInterval {
			return nil, errTimeout
		}
		return f, nil
	case f.idle:
		p.repeat = f.start.Add(wait.UntilTick(repeatInterval))
	case !shared:
		return f, p.sendAlone(f)
	default:
		if err := p.acquire(); err != nil {
			return nil, err
		}
	}
	t.cfg.Shared.send(p.id, p.addr, EncodeRequest(t.cfg.Group, req), f.idle, f.resolve)
	return f, nil
}

// sendAlone uses the group's own connection, after the requests on the shared one.
func (p *pipeline) sendAlone(f *appendFuture) error {
	for range PipelineDepth {
		if err := p.acquire(); err != nil {
			return err
		}
	}
	for range PipelineDepth - 1 {
		<-p.slots
	}
	var resp raft.AppendEntriesResponse
	err := p.t.sendDirect(p.id, p.addr, f.req, &resp)
	f.resolve(resp, err)
	return nil
}

// acquire takes a slot. Raft does not interrupt the wait, so it has a timeout.
func (p *pipeline) acquire() error {
	select {
	case p.slots <- struct{}{}:
		return nil
	default:
	}
	timeout := time.NewTimer(RPCTimeout)
	defer timeout.Stop()
	select {
	case p.slots <- struct{}{}:
		return nil
	case <-timeout.C:
		return errTimeout
	case <-p.closed:
	case <-p.t.cfg.Closed:
	}
	return raft.ErrPipelineShutdown
}

// appendFuture is a request of a pipeline.
type appendFuture struct {
	pipeline *pipeline
	req      *raft.AppendEntriesRequest
	start    time.Time
	idle     bool

	resp  raft.AppendEntriesResponse
	err   error
	taken sync.Once
}

func (f *appendFuture) resolve(resp raft.AppendEntriesResponse, err error) {
	f.resp, f.err = resp, err
	f.resp.Success = resp.Success && err == nil
	if !f.resp.Success {
		f.pipeline.close()
	}
	f.pipeline.replies <- f
}

// Response implements raft.AppendFuture. Raft counts the entries as replicated when it returns,
// so this is where it waits for the leader's own sync.
func (f *appendFuture) Response() *raft.AppendEntriesResponse {
	f.taken.Do(func() {
		p := f.pipeline
		if f.resp.Success {
			f.err = p.t.acknowledged(p.id, f.req, &f.resp)
		}
		if f.err != nil {
			f.resp.Success = false
			p.close()
		}
		if f.idle {
			p.idling.Store(false)
		} else {
			<-p.slots
		}
	})
	return &f.resp
}

// Error implements raft.AppendFuture, for futures from Consumer.
func (f *appendFuture) Error() error {
	f.Response()
	return f.err
}

// Start implements raft.AppendFuture.
func (f *appendFuture) Start() time.Time { return f.start }

// Request implements raft.AppendFuture.
func (f *appendFuture) Request() *raft.AppendEntriesRequest { return f.req }
