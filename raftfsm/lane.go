package raftfsm

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"coordd/raftfsm/peer"
)

// Renewal marks the context of a small proposal that keeps a lock or lease alive. From
// feature version 3 on it overtakes this node's other proposals, and it gets its log time
// within renewalDelay of reaching the leader, however busy the state machine is.
func Renewal(ctx context.Context) context.Context {
	return context.WithValue(ctx, renewalKey{}, true)
}

type renewalKey struct{}

const (
	// renewalSuffix follows the node ID in the origin of renewals, which gives them
	// sequence numbers of their own.
	renewalSuffix = "/r"
	// renewalBytes limits a renewal, and the renewals in one entry.
	renewalBytes = 256 << 10
)

func isRenewal(ctx context.Context, cmds [][]byte) bool {
	return ctx.Value(renewalKey{}) != nil && !slices.ContainsFunc(cmds, func(cmd []byte) bool { return len(cmd) > renewalBytes })
}

// nodeOf returns the ID of the node behind an origin, and whether that sends renewals.
func nodeOf(origin string) (id string, renewals bool) {
	return strings.CutSuffix(origin, renewalSuffix)
}

// lane takes one ordered sequence of this node's commands to the leader of a group, on a
// connection of its own.
type lane struct {
	route  *Route
	kind   peer.Kind
	outbox *outbox

	mu       sync.Mutex   // guards all below; taken after Group.mu
	leading  bool         // outbox sends to the local proposer
	forward  *forwardSink // where outbox sends while another node leads
	dialling string       // the leader being dialled, or ""
	dials    allowance
	closed   bool
}

// lead sends commands to the local proposer, or stops doing so if p is nil.
func (l *lane) lead(p sink) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.dropForward()
	l.leading = p != nil
	l.outbox.retarget(p)
}

// follow turns the outbox to the node that leads the group; the zero Member is none.
func (l *lane) follow(to Member) {
	leader, addr, node := to.ID, to.PeerAddr, l.route.node
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.leading || l.closed {
		return
	}
	var pause time.Duration
	if old := l.forward; old != nil && old.leader == leader {
		if !old.broken.Load() {
			return
		}
		pause = readRetry // a leader that is not ready yet, or a former one, ends each stream at once
	}
	if leader != "" && leader == l.dialling {
		return
	}
	l.dropForward()
	if leader == "" || leader == node.id {
		return
	}
	l.dialling = leader
	within := l.dials.next()
	node.goFunc(func() {
		time.Sleep(pause)
		l.dial(leader, addr, within)
	})
}

// dial connects to a leader, and uses the connection if it is still wanted by then.
func (l *lane) dial(leader, addr string, within time.Duration) {
	began, node := time.Now(), l.route.node
	conn, err := node.link.Dial(addr, peer.Preamble{Kind: l.kind, Group: l.route.ID, From: node.identity(), To: leader}, within)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.dials.took(began)
	wanted := l.dialling == leader && !l.closed
	if wanted {
		l.dialling = ""
	}
	if err != nil {
		return // steer comes by again soon
	}
	if !wanted {
		conn.Close()
		return
	}
	f := &forwardSink{leader: leader, frames: peer.NewFrames(conn)}
	node.goFunc(func() { l.receiveReplies(f) })
	l.forward = f
	l.outbox.retarget(f)
}

// dropForward ends the stream to another leader, if there is one or will be; l.mu is held.
func (l *lane) dropForward() {
	l.dialling = ""
	if l.forward != nil {
		l.outbox.retarget(nil)
		l.forward.frames.Close()
		l.forward = nil
	}
}

// receiveReplies ends when the stream does.
func (l *lane) receiveReplies(f *forwardSink) {
	defer l.route.lookAgain()
	defer f.broken.Store(true)
	defer f.frames.Close()
	for {
		b, err := f.frames.Receive()
		if err != nil {
			return
		}
		d := decoder{b: b}
		s := d.section()
		if d.failed {
			return
		}
		if s.start == noticeStart {
			if g := l.route.replica.Load(); g != nil {
				g.noticed(readMark{term: s.acked, index: s.first})
			}
			continue
		}
		l.outbox.resolve(s.start, s.first, s.cmds)
	}
}

// ready reports whether commands would reach a leader now.
func (l *lane) ready() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !l.closed && (l.leading || l.forward != nil && !l.forward.broken.Load())
}

func (l *lane) close() {
	l.outbox.close()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	l.dropForward()
}
