package raftfsm

import (
	"bytes"
	"sync"

	"coordd/raftfsm/peer"
)

// maxBroadcasts limits the unanswered messages per peer, and the received ones not yet read.
const maxBroadcasts = 16

// broadcasts is the state of Node.Broadcast. The zero value is ready to use.
type broadcasts struct {
	mu       sync.Mutex     // guards both
	inFlight map[string]int // by node ID
	inbox    chan []byte
}

// Broadcast sends a message to the other members, outside the log, without waiting. A slow
// or unreachable member misses it. The message must not be modified afterwards.
func (n *Node) Broadcast(message []byte) {
	for _, m := range n.Members() {
		if m.ID != n.id && n.broadcasts.adjust(m.ID, 1) {
			n.caller.Go(memberAddressee(m), verbBroadcast, message, func([]byte, error) { n.broadcasts.adjust(m.ID, -1) })
		}
	}
}

// Broadcasts returns the messages of other members. Those not read promptly are dropped.
func (n *Node) Broadcasts() <-chan []byte { return n.broadcasts.received() }

func (n *Node) serveBroadcast(body []byte, respond peer.Respond) {
	select {
	case n.broadcasts.received() <- bytes.Clone(body):
	default:
	}
	respond(nil, nil)
}

func (b *broadcasts) received() chan []byte {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.inbox == nil {
		b.inbox = make(chan []byte, maxBroadcasts)
	}
	return b.inbox
}

// adjust changes a peer's count of unanswered messages, unless that would exceed the limit.
func (b *broadcasts) adjust(node string, by int) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.inFlight[node]+by > maxBroadcasts {
		return false
	}
	if b.inFlight == nil {
		b.inFlight = map[string]int{}
	}
	b.inFlight[node] += by
	return true
}
