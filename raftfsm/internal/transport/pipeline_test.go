package transport

import (
	"sync"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"
)

// fullPipeline blocks until closed, like raft's when responses are no longer read.
type fullPipeline struct {
	raft.AppendPipeline
	closed chan struct{}
	once   sync.Once
}

func (p *fullPipeline) AppendEntries(*raft.AppendEntriesRequest, *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	<-p.closed
	return nil, raft.ErrPipelineShutdown
}

func (p *fullPipeline) Close() error {
	p.once.Do(func() { close(p.closed) })
	return nil
}

// A send into a full pipeline times out.
func TestAFullPipelineIsGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := pipeline{AppendPipeline: &fullPipeline{closed: make(chan struct{})}}
		if _, err := p.send(&raft.AppendEntriesRequest{}, &raft.AppendEntriesResponse{}); err != raft.ErrPipelineShutdown {
			t.Errorf("sending ended with %v", err)
		}
	})
}

// replyingPipeline is a full pipeline whose replies the test supplies.
type replyingPipeline struct {
	fullPipeline
	replies chan raft.AppendFuture
}

func (p *replyingPipeline) Consumer() <-chan raft.AppendFuture { return p.replies }

type pipelineReply struct {
	raft.AppendFuture
	success bool
}

func (r pipelineReply) Request() *raft.AppendEntriesRequest { return &raft.AppendEntriesRequest{} }

func (r pipelineReply) Response() *raft.AppendEntriesResponse {
	return &raft.AppendEntriesResponse{Success: r.success}
}

func TestPipelineClosesAfterAFailedReply(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		inner := &replyingPipeline{fullPipeline{closed: make(chan struct{})}, make(chan raft.AppendFuture)}
		p := newFailFastPipeline(inner, func(raft.AppendFuture) {})
		for _, success := range []bool{true, true, false} {
			inner.replies <- pipelineReply{success: success}
			if got := (<-p.Consumer()).Response().Success; got != success {
				t.Fatalf("raft saw success = %v, want %v", got, success)
			}
		}
		if _, err := p.AppendEntries(nil, nil); err != raft.ErrPipelineShutdown {
			t.Errorf("sending ended with %v", err)
		}
	})
}
