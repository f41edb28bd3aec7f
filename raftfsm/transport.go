package raftfsm

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// transport is raft's own, but for six traits. By two of them a node that was away
// gets the log back late.
//
// Raft waits longer after each message that failed, up to 10 s, and nothing can wake
// it. Here a message to a node that cannot be reached waits for the node, so
// that raft hardly ever counts a failure.
//
// A pipeline sends one message of maxAppendEntries for each new entry, and without
// any one in commitTimeout: some 200 entries a second. A pipeline here refuses
// to go on when the node is behind, and raft goes back to sending one message
// after another until it is not.
//
// By the third a leader whose disk hangs keeps its place: raft waits for the disk,
// and sends heartbeats meanwhile. A transport here sends nothing for a node whose
// log has been waiting for the disk for too long, so that the others elect.
//
// The others are told in silence.go, install.go and addressee.go.
type transport struct {
	*raft.NetworkTransport
	logs   *guardedLog     // this node's
	hang   time.Duration   // how long a write to them may take before the others should know
	heard  func(id string) // is told of nodes that answer
	closed <-chan struct{} // ends all waiting

	silence time.Duration // of a leader, after which this node may vote for another
	inbox   chan raft.RPC // what others ask of this node's raft
	voting  sync.RWMutex  // held while a vote against a silent leader is asked for

	served atomic.Pointer[raft.Raft] // nil until relay runs

	handedOver atomic.Uint64 // the last term in which this node tried to transfer its leadership

	installing bool // relay's own: raft was given a snapshot, and may not know yet that its log ends there
}

// errHangs keeps messages back, and has raft leave the pipeline.
var errHangs = errors.New("the disk of this node does not answer")

// errUnreachable says that no connection to a node could be made.
type errUnreachable struct{ error }

func (e errUnreachable) Unwrap() error { return e.error }

// AppendEntries implements raft.Transport. That a message leaves late does no
// harm: its term tells who may heed it.
func (t *transport) AppendEntries(id raft.ServerID, addr raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	return whenReachable(t.closed, func() error {
		if t.logs.stalled(t.hang) {
			return errUnreachable{errHangs}
		}
		shorten(req)
		err := t.NetworkTransport.AppendEntries(id, addressee(id, addr), req, resp)
		switch {
		case err == nil:
			t.heard(string(id))
		case t.moved(id, addr):
			return errMoved
		}
		return err
	})
}

// errMoved has raft look for the node's address again.
var errMoved = errors.New("the node has another address now, or has left")

// moved tells whether the configuration no longer has a node at an address.
func (t *transport) moved(id raft.ServerID, addr raft.ServerAddress) bool {
	r := t.served.Load()
	return r != nil && !slices.ContainsFunc(r.GetConfiguration().Configuration().Servers, func(s raft.Server) bool {
		return s.ID == id && s.Address == addr
	})
}

const (
	reachFirst  = 10 * time.Millisecond  // between the first two attempts; then twice as long each time
	reachLast   = 250 * time.Millisecond // between two attempts at most
	reachWithin = 30 * time.Second       // and then raft counts a failure
)

// whenReachable repeats send while the node cannot be reached, for a while.
func whenReachable(closed <-chan struct{}, send func() error) error {
	deadline := time.Now().Add(reachWithin)
	for pause := reachFirst; ; pause = min(2*pause, reachLast) {
		err := send()
		if !errors.As(err, &errUnreachable{}) || time.Now().After(deadline) {
			return err
		}
		select {
		case <-closed:
			return err
		case <-time.After(pause):
		}
	}
}

// behind is how many entries a pipeline may leave unsent: some messages' worth, as
// there are while entries come faster than they are sent.
const behind = 4 * maxAppendEntries

// errBehind has raft leave the pipeline.
var errBehind = errors.New("the node is too far behind for a pipeline")

// pipeline is a pipeline of raft's for a node that keeps up.
type pipeline struct {
	raft.AppendPipeline
	t *transport
}

// AppendEntriesPipeline implements raft.Transport.
func (t *transport) AppendEntriesPipeline(id raft.ServerID, addr raft.ServerAddress) (raft.AppendPipeline, error) {
	p, err := t.NetworkTransport.AppendEntriesPipeline(id, addressee(id, addr))
	if err != nil {
		return nil, err
	}
	return pipeline{newFailFastPipeline(p), t}, nil
}

// AppendEntries implements raft.AppendPipeline.
func (p pipeline) AppendEntries(req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	if p.t.logs.stalled(p.t.hang) {
		return nil, errHangs
	}
	last, err := p.t.logs.LastIndex()
	if err == nil && last > req.PrevLogEntry+uint64(len(req.Entries))+behind {
		return nil, errBehind
	}
	shorten(req)
	return p.send(req, resp)
}

// fullFor is how long a pipeline may be full before it is given up, beside what large
// entries take: longer than any answer may take.
const fullFor = 2 * rpcTimeout

// send bounds the wait for a full pipeline, which raft does not interrupt at shutdown.
func (p pipeline) send(req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	most := fullFor + 2*writing(req.Entries)                           // the message before may be as large
	t := time.AfterFunc(most, func() { _ = p.AppendPipeline.Close() }) // it ends what waits, and no error can
	defer t.Stop()
	return p.AppendPipeline.AppendEntries(req, resp)
}
