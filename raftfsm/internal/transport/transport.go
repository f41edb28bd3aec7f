package transport

import (
	"errors"
	"net"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"coordd/internal/longlock"
	"coordd/internal/wait"
)

const (
	// MaxAppendEntries is how many entries raft reads at a time, whatever their size. A request may
	// have more; see fillBatch.
	MaxAppendEntries = 16
	// RPCTimeout applies to one request, and to a pause in the transfer of a snapshot.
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
	// Crashed, if not nil, reports whether a node's process seems to have ended. It then counts as
	// silent at once, so this must be false if this node grants leases.
	Crashed func(id string) bool
	// CallDirect sends an encoded request on a connection of the group, and returns the reply. It
	// fails like a CallFunc, and once Closed is closed.
	CallDirect func(id raft.ServerID, addr raft.ServerAddress, parts [][]byte) ([]byte, error)
	// Applied returns the index that the state machine has reached.
	Applied func() uint64
	// Retain keeps the log from index on for a follower, for some seconds.
	Retain func(follower string, index uint64)
	// SnapshotBytes asks a follower how much of a snapshot it has received. It is 0 if unknown.
	SnapshotBytes func(id raft.ServerID, addr raft.ServerAddress) int64

	ID               raft.ServerID // of this node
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
	appends      chan inboundAppend // see Receive
	elections    chan raft.RPC      // TimeoutNow from this node
	heartbeat    atomic.Pointer[func(raft.RPC)]
	voting       longlock.Mutex            // excludes heartbeats during a vote against a silent leader
	served       atomic.Pointer[raft.Raft] // nil until Serve runs
	transferTerm atomic.Uint64             // see TransferTerm
	campaignTerm atomic.Uint64             // of the last election that Campaign has started
	toldTerm     atomic.Uint64             // in which the last TimeoutNow arrived
	installing   bool                      // see logEndUnknown; used by Serve's goroutine only

	idleGate  *idleGate
	notice    commitNotice
	followers followers
	backing   backing
	replay    replay
	stepDown  atomic.Pointer[stepDown] // the last one
	receiving atomic.Bool              // a snapshot
}

// New returns a transport. Raft receives requests once Serve runs.
func New(cfg Config) *Transport {
	stream := newStreamLayer(cfg.Addr, cfg.Dial)
	network := raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: stream, MaxPool: maxPool, Timeout: RPCTimeout, Logger: cfg.Logger,
	})
	return &Transport{
		NetworkTransport: network, cfg: cfg, stream: stream, idleGate: newIdleGate(cfg), notice: commitNotice{arrived: wait.NewSignal()},
		inbox: make(chan raft.RPC), elections: make(chan raft.RPC), appends: make(chan inboundAppend, maxQueuedAppends),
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
