package transport

import (
	"bytes"
	"encoding/binary"
	"errors"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// fakeLog is durable unless synced is open.
type fakeLog struct {
	Log
	last   uint64
	stuck  bool
	synced chan struct{}
}

func (l *fakeLog) LastIndex() (uint64, error) { return l.last, nil }
func (l *fakeLog) Stalled(time.Duration) bool { return l.stuck }

func (l *fakeLog) WaitDurable(uint64, <-chan struct{}) error {
	if l.synced != nil {
		<-l.synced
	}
	return nil
}

// fakeConn is a shared connection whose requests the test answers.
type fakeConn struct {
	mu    sync.Mutex
	calls []fakeCall
}

type fakeCall struct {
	group uint32
	at    time.Time
	done  func([]byte, error)
}

func (c *fakeConn) call(_ raft.ServerID, _ raft.ServerAddress, body []byte, done func([]byte, error)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.calls = append(c.calls, fakeCall{binary.BigEndian.Uint32(body), time.Now(), done})
}

// take returns the requests since the last call, once all goroutines are blocked.
func (c *fakeConn) take() []fakeCall {
	synctest.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	calls := c.calls
	c.calls = nil
	return calls
}

func (c fakeCall) reply(success bool) {
	c.done(encodeResponse(&raft.AppendEntriesResponse{Term: 1, Success: success}), nil)
}

const testHeartbeatTimeout = time.Second

// leaderFixture is the transport of group 1 on a leader.
type leaderFixture struct {
	*Transport
	log                 *fakeLog
	entries, heartbeats fakeConn
	dials               int // of the group's own connection, which always fail
}

func newLeader(t *testing.T) *leaderFixture {
	f := &leaderFixture{log: &fakeLog{}}
	f.Transport = New(Config{
		Group: 1, Log: f.log, Logger: hclog.NewNullLogger(), OnReply: func(string) {}, Closed: t.Context().Done(),
		Shared: NewShared(f.entries.call, f.heartbeats.call),
		CallDirect: func(raft.ServerID, raft.ServerAddress, [][]byte) ([]byte, error) {
			f.dials++
			return nil, net.ErrClosed
		},
		Dial: func(string, string, time.Duration) (net.Conn, error) {
			f.dials++
			return nil, net.ErrClosed
		},
	})
	t.Cleanup(func() { _ = f.Close() })
	return f
}

func (f *leaderFixture) pipeline() raft.AppendPipeline {
	p, _ := f.AppendEntriesPipeline("b", "b:1") // never fails
	return p
}

func appendRequest(index uint64, size int) *raft.AppendEntriesRequest {
	return &raft.AppendEntriesRequest{Term: 1, PrevLogEntry: index - 1, Entries: logsFrom(index, 1, size)}
}

func mustSend(t *testing.T, p raft.AppendPipeline, req *raft.AppendEntriesRequest) {
	t.Helper()
	if _, err := p.AppendEntries(req, nil); err != nil {
		t.Error(err)
	}
}

func TestAFullPipelineIsGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newLeader(t)
		p := f.pipeline()
		for i := range uint64(PipelineDepth) {
			mustSend(t, p, appendRequest(i+1, 1))
		}
		if _, err := p.AppendEntries(appendRequest(9, 1), nil); err != errTimeout || len(f.entries.take()) != PipelineDepth {
			t.Errorf("sending ended with %v", err)
		}
	})
}

func TestPipelineClosesAfterAFailedReply(t *testing.T) {
	for name, fail := range map[string]func(fakeCall){
		"rejected": func(c fakeCall) { c.reply(false) },
		"lost":     func(c fakeCall) { c.done(nil, errors.New("lost")) },
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newLeader(t)
			p := f.pipeline()
			mustSend(t, p, appendRequest(1, 1))
			mustSend(t, p, appendRequest(2, 1))
			calls := f.entries.take()
			calls[0].reply(true)
			fail(calls[1])
			for _, want := range []bool{true, false} {
				if got := (<-p.Consumer()).Response().Success; got != want {
					t.Errorf("%s: raft saw success = %v, want %v", name, got, want)
				}
			}
			if _, err := p.AppendEntries(appendRequest(3, 1), nil); err != raft.ErrPipelineShutdown {
				t.Errorf("%s: sending ended with %v", name, err)
			}
		})
	}
}

func TestAPipelineIsForThoseWhoKeepUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newLeader(t)
		p, req := f.pipeline(), appendRequest(95, 1)
		f.log.last = 100
		mustSend(t, p, req)
		f.log.stuck = true
		if _, err := p.AppendEntries(req, nil); err != ErrDiskStalled {
			t.Errorf("while the disk hangs: %v", err)
		}
		f.log.stuck, f.log.last = false, 96+maxPipelineLag
		if _, err := p.AppendEntries(req, nil); err != ErrBehind {
			t.Errorf("of %d entries 95 are sent: %v", f.log.last, err)
		}
		if sent := len(f.entries.take()); sent != 1 {
			t.Errorf("%d requests were sent, want 1", sent)
		}
	})
}

func TestRepliesWaitForTheLeadersSync(t *testing.T) {
	for name, send := range map[string]func(*leaderFixture) bool{
		"pipelined": func(f *leaderFixture) bool {
			p := f.pipeline()
			_, err := p.AppendEntries(appendRequest(1, 1), nil)
			return err == nil && (<-p.Consumer()).Response().Success
		},
		"single": func(f *leaderFixture) bool {
			var resp raft.AppendEntriesResponse
			return f.AppendEntries("b", "b:1", appendRequest(1, 1), &resp) == nil && resp.Success
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newLeader(t)
			f.log.synced = make(chan struct{})
			acked := make(chan bool, 1)
			go func() { acked <- send(f) }()
			f.entries.take()[0].reply(true)
			synctest.Wait()
			if len(acked) > 0 {
				t.Errorf("%s: raft saw the reply before the sync", name)
			}
			close(f.log.synced)
			if !<-acked {
				t.Errorf("%s: the reply was lost", name)
			}
		})
	}
}

func TestLargeRequestsFollowTheSharedOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newLeader(t)
		p := f.pipeline()
		mustSend(t, p, appendRequest(1, 1))
		go mustSend(t, p, appendRequest(2, maxSharedBytes))
		calls := f.entries.take()
		if len(calls) != 1 || f.dials != 0 {
			t.Fatalf("%d shared requests and %d dials before the first reply", len(calls), f.dials)
		}
		calls[0].reply(true)
		(<-p.Consumer()).Response()
		if <-p.Consumer(); f.dials != 1 {
			t.Errorf("%d dials, want 1", f.dials)
		}
	})
}

func TestIdleRequestsDoNotDelayEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newLeader(t)
		p := f.pipeline()
		empty := func() *raft.AppendEntriesRequest {
			return &raft.AppendEntriesRequest{Term: 1, PrevLogEntry: 5, LeaderCommitIndex: 5}
		}
		mustSend(t, p, empty()) // a new commit index is urgent
		f.entries.take()[0].reply(true)
		(<-p.Consumer()).Response()
		f.log.last = 6 // so nothing is held
		for range 2 * PipelineDepth {
			mustSend(t, p, empty())
		}
		next := appendRequest(6, 1)
		next.LeaderCommitIndex = 5
		mustSend(t, p, next)
		idle, entries := f.heartbeats.take(), f.entries.take()
		if len(idle) != 1 || len(entries) != 1 {
			t.Fatalf("%d idle requests and %d with entries, want 1 of each", len(idle), len(entries))
		}
		for _, c := range append(idle, entries...) {
			c.reply(true)
			(<-p.Consumer()).Response()
		}
		for _, want := range []int{0, 1} {
			time.Sleep(repeatInterval / 2)
			if mustSend(t, p, &raft.AppendEntriesRequest{Term: 1, PrevLogEntry: 6, LeaderCommitIndex: 5}); len(f.heartbeats.take()) != want {
				t.Errorf("want %d idle requests", want)
			}
		}
	})
}

func TestLargeRequestsAvoidRaftsEncoding(t *testing.T) {
	f, req := newLeader(t), appendRequest(1, 2*maxSharedBytes)
	f.cfg.CallDirect = func(_ raft.ServerID, _ raft.ServerAddress, parts [][]byte) ([]byte, error) {
		if !bytes.Equal(bytes.Join(parts, nil), EncodeRequest(1, req)) || &parts[1][0] != &req.Entries[0].Data[0] {
			t.Error("the request is encoded differently, or its data was copied")
		}
		return encodeResponse(&raft.AppendEntriesResponse{Success: true}), nil
	}
	var resp raft.AppendEntriesResponse
	if err := f.send("b", "b:1", req, &resp); err != nil || !resp.Success || f.dials > 0 {
		t.Errorf("got %+v, %v after %d dials", resp, err, f.dials)
	}
}

type compactedLog struct{ Log }

func (compactedLog) GetLog(uint64, *raft.Log) error { return raft.ErrLogNotFound }

func TestARequestWithACompactedStubGoesBackToRaft(t *testing.T) {
	f, req := newLeader(t), appendRequest(1, 0)
	f.cfg.Log, req.Entries[0] = compactedLog{f.log}, &raft.Log{Index: 1, Extensions: make([]byte, 8)}
	if err := f.AppendEntries("b", "b:1", req, new(raft.AppendEntriesResponse)); !errors.Is(err, raft.ErrLogNotFound) {
		t.Errorf("got %v", err)
	}
}
