package transport

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"coordd/raftfsm/internal/storage"
)

const (
	// MaxAppendEntries is the number of entries in one request; each may be large.
	MaxAppendEntries = 16
	// RPCTimeout applies to one request, and to each 256 KB of a snapshot.
	RPCTimeout = 5 * time.Second

	maxPool = 3 // idle connections kept to each node
)

// Log is the transport's view of the local log; see storage.Log.
type Log interface {
	FirstIndex() (uint64, error)
	LastIndex() (uint64, error)
	GetLog(index uint64, log *raft.Log) error
	Stalled(limit time.Duration) bool
	SetPlaceholder(index uint64)
	WaitDurable(index uint64, cancel <-chan struct{}) error
	Flush(cancel <-chan struct{}) error
}

// DialFunc connects to a node. It must fail if another node answers at addr.
type DialFunc func(id, addr string, timeout time.Duration) (net.Conn, error)

// Config configures the transport of one group.
type Config struct {
	// Abstains, if not nil, reports whether votes and pre-votes must be refused.
	Abstains func() bool

	Group            uint32
	Shared           *Shared
	Addr             string // advertised to other nodes
	Dial             DialFunc
	Log              Log
	HeartbeatTimeout time.Duration   // the same as raft's
	OnReply          func(id string) // called when a node answers AppendEntries
	Closed           <-chan struct{} // ends Serve and all waits
	Logger           hclog.Logger
}

// Transport is the raft.Transport of one group.
type Transport struct {
	*raft.NetworkTransport
	cfg    Config
	stream *streamLayer

	inbox        chan raft.RPC      // inbound requests for raft
	appends      chan inboundAppend // see receive
	heartbeat    atomic.Pointer[func(raft.RPC)]
	voting       sync.RWMutex              // excludes heartbeats during a vote against a silent leader
	served       atomic.Pointer[raft.Raft] // nil until Serve runs
	transferTerm atomic.Uint64             // see SetTransferTerm
	installing   bool                      // see logEndUnknown; used by Serve's goroutine only

	followers followers
	receiving atomic.Bool // a snapshot
}

// New returns a transport. Raft receives requests once Serve runs.
func New(cfg Config) *Transport {
	stream := &streamLayer{addr: cfg.Addr, dial: cfg.Dial, in: make(chan net.Conn)}
	stream.open, stream.end = context.WithCancel(context.Background())
	network := raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: stream, MaxPool: maxPool, Timeout: RPCTimeout, Logger: cfg.Logger,
	})
	return &Transport{
		NetworkTransport: network, cfg: cfg, stream: stream,
		inbox: make(chan raft.RPC), appends: make(chan inboundAppend, maxQueuedAppends),
	}
}

// Accept takes ownership of an inbound connection, unless it returns an error.
func (t *Transport) Accept(conn net.Conn) error { return t.stream.enqueue(conn) }

// Close implements raft.WithClose. It also closes pooled connections, which raft leaves open.
func (t *Transport) Close() error {
	defer t.CloseStreams()
	return t.NetworkTransport.Close()
}

// DiskStalled reports whether a log write has been stuck for so long that the transport
// withholds AppendEntries, which lets the other nodes elect a new leader.
func (t *Transport) DiskStalled() bool { return t.cfg.Log.Stalled(2 * t.cfg.HeartbeatTimeout) }

// ErrDiskStalled is the error for requests withheld while DiskStalled is true.
var ErrDiskStalled = errors.New("this node's disk is not responding")

// unreachableError marks a request that was not sent.
type unreachableError struct{ error }

func (e unreachableError) Unwrap() error { return e.error }

// AppendEntries implements raft.Transport. It retries an unreachable node itself, because
// raft's backoff grows to 10 s and cannot be interrupted. The term makes a late request
// harmless.
func (t *Transport) AppendEntries(id raft.ServerID, addr raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	return retryUnreachable(t.cfg.Closed, func() error {
		if t.DiskStalled() {
			return unreachableError{ErrDiskStalled}
		}
		limitSize(req)
		err := t.send(id, addr, req, resp)
		switch {
		case err == nil:
			t.cfg.OnReply(string(id))
			return t.acknowledged(id, req, resp)
		case t.moved(id, addr):
			return errMoved
		}
		return err
	})
}

var errTimeout = errors.New("no reply to AppendEntries in time")

// send makes one attempt, on a shared connection if possible.
func (t *Transport) send(id raft.ServerID, addr raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	type reply struct {
		resp raft.AppendEntriesResponse
		err  error
	}
	replies := make(chan reply, 1)
	done := func(resp raft.AppendEntriesResponse, err error) { replies <- reply{resp, err} }
	switch {
	case addr == SelfAddress:
		own := *req // Serve rewrites it
		t.receive(&own, done)
	case t.cfg.Shared.carries(id, storage.DataSize(req.Entries)):
		t.cfg.Shared.send(id, addr, EncodeRequest(t.cfg.Group, req), isHeartbeat(req), done)
	default:
		return t.sendDirect(id, addr, req, resp)
	}
	timeout := time.NewTimer(RPCTimeout)
	defer timeout.Stop()
	select {
	case r := <-replies:
		if errors.Is(r.err, ErrUnsupported) {
			return t.sendDirect(id, addr, req, resp)
		}
		*resp = r.resp
		return r.err
	case <-timeout.C:
		return errTimeout
	case <-t.cfg.Closed:
		return net.ErrClosed
	}
}

// sendDirect uses a connection of the group.
func (t *Transport) sendDirect(id raft.ServerID, addr raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	return retryStale(func() error { return t.NetworkTransport.AppendEntries(id, joinTarget(id, addr), req, resp) })
}

// retryStale repeats a request that failed at once, as it does on a pooled connection to a node
// that has restarted. Each failure removes one such connection. Raft's errors do not tell the
// cause, but every request is safe to repeat.
func retryStale(send func() error) error {
	began := time.Now()
	for stale := 0; ; stale++ {
		err := send()
		if err == nil || stale == maxPool || errors.As(err, &unreachableError{}) || time.Since(began) > time.Second {
			return err
		}
	}
}

// acknowledged records a reply. It first waits until this node's copy of the entries is durable,
// because raft has already counted that copy and may commit them now.
func (t *Transport) acknowledged(id raft.ServerID, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if n := len(req.Entries); n > 0 && resp.Success {
		if err := t.cfg.Log.WaitDurable(req.Entries[n-1].Index, t.cfg.Closed); err != nil {
			return err
		}
	}
	t.followers.replied(id, req, resp)
	return nil
}

// errMoved makes raft look up the node's address again.
var errMoved = errors.New("the node has changed its address or left")

// moved reports whether the configuration no longer has the node at addr.
func (t *Transport) moved(id raft.ServerID, addr raft.ServerAddress) bool {
	r := t.served.Load()
	return r != nil && !slices.ContainsFunc(r.GetConfiguration().Configuration().Servers, func(s raft.Server) bool {
		return s.ID == id && s.Address == addr
	})
}

const (
	minRetryDelay = 10 * time.Millisecond // doubles with each attempt
	maxRetryDelay = 250 * time.Millisecond
	retryTimeout  = 30 * time.Second // then raft sees the failure
)

// retryUnreachable repeats send while the node is unreachable, for up to retryTimeout.
func retryUnreachable(closed <-chan struct{}, send func() error) error {
	deadline := time.Now().Add(retryTimeout)
	for pause := minRetryDelay; ; pause = min(2*pause, maxRetryDelay) {
		err := send()
		if !errors.As(err, &unreachableError{}) || time.Now().After(deadline) {
			return err
		}
		select {
		case <-closed:
			return err
		case <-time.After(pause):
		}
	}
}

// maxRequestBytes limits an AppendEntries request with more than one entry.
const maxRequestBytes = 4 << 20

// limitSize drops the last entries of an oversized request. Raft continues after those sent.
func limitSize(req *raft.AppendEntriesRequest) {
	bytes := 0
	for i, e := range req.Entries {
		if bytes += len(e.Data); bytes > maxRequestBytes && i > 0 {
			req.Entries = req.Entries[:i]
			return
		}
	}
}
