package proposal

import (
	"context"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"coordd/internal/submit"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/entry"
	"coordd/raftfsm/internal/rpc"
	"coordd/raftfsm/peer"
)

const (
	renewalSuffix = "/r"            // follows the node ID in the origin of renewals
	renewalBytes  = 256 << 10       // limits a renewal, and the renewals in one entry
	resendAge     = 2 * time.Second // without a reply, after which commands are sent again
)

// NodeOf returns the ID of the node behind an origin, and whether the origin sends renewals.
func NodeOf(origin string) (id string, renewals bool) {
	return strings.CutSuffix(origin, renewalSuffix)
}

// SenderConfig connects a Sender to its node.
type SenderConfig struct {
	NodeID string
	Start  uint64 // the node's start counter
	Dial   func(kind peer.Kind, leader cluster.Member, timeout time.Duration) (net.Conn, error)
	Go     func(func())

	Recheck  func()                   // asks for a call of Follow soon
	OnCommit func(term, index uint64) // takes the leader's commit notices
	// OnForeign is called if the log has commands under this node's name that it has never sent.
	// Its own would be taken for duplicates of those.
	OnForeign func()
}

// Sender takes a node's commands to the leader of one group. Renewals have a lane of their own,
// so that they never wait behind a large command.
type Sender struct {
	cfg                SenderConfig
	commands, renewals lane
	renewing           atomic.Bool // a renewal was proposed; until then its lane needs no connection
}

// NewSender returns a Sender that knows no leader yet.
func NewSender(cfg SenderConfig) *Sender {
	s := &Sender{cfg: cfg}
	s.commands = lane{cfg: &s.cfg, kind: peer.Forward, outbox: newOutbox(cfg.NodeID, cfg.Start)}
	s.renewals = lane{cfg: &s.cfg, kind: peer.Renewals, outbox: newOutbox(cfg.NodeID+renewalSuffix, cfg.Start)}
	return s
}

// Submit implements submit.Log.
func (s *Sender) Submit(ctx context.Context, cmds [][]byte, options submit.Options) submit.Future {
	if !options.Renewal || exceeds(cmds, renewalBytes) {
		return s.commands.outbox.Submit(ctx, cmds, options)
	}
	if !s.renewing.Swap(true) {
		s.cfg.Recheck()
	}
	return s.renewals.outbox.Submit(ctx, cmds, options)
}

// Follow connects to the group's leader, unless that is the zero Member or this node.
func (s *Sender) Follow(leader cluster.Member) {
	s.commands.follow(leader)
	if s.renewing.Load() {
		s.renewals.follow(leader)
	}
}

// lead sends commands to the local proposer, or stops doing so if p is nil.
func (s *Sender) lead(p sink) {
	s.renewals.lead(p)
	s.commands.lead(p)
}

// ResendOverdue repeats commands whose replies are overdue.
func (s *Sender) ResendOverdue() {
	s.commands.outbox.resendAfter(resendAge)
	s.renewals.outbox.resendAfter(resendAge)
}

// deliver takes replies from the local state machine, and reports whether they are for this node.
func (s *Sender) deliver(origin string, start, first uint64, replies [][]byte) bool {
	for _, o := range [...]*outbox{s.commands.outbox, s.renewals.outbox} {
		if o.origin == origin {
			if o.foreign(start, first+uint64(len(replies))) {
				s.cfg.OnForeign()
			}
			o.resolve(start, first, replies)
			return true
		}
	}
	return false
}

// Restored takes this node's replies from a snapshot.
func (s *Sender) Restored(windows entry.Windows) {
	for origin, w := range windows {
		s.deliver(origin, w.Start, w.Acked, w.Replies)
	}
}

// Ready reports whether commands would reach a leader now.
func (s *Sender) Ready() bool {
	l := &s.commands
	l.mu.Lock()
	defer l.mu.Unlock()
	return !l.closed && (l.leading || l.stream != nil && !l.stream.broken.Load())
}

// Close fails all pending and future proposals.
func (s *Sender) Close() {
	for _, l := range []*lane{&s.commands, &s.renewals} {
		l.outbox.close()
		l.mu.Lock()
		l.closed = true
		l.disconnect()
		l.mu.Unlock()
	}
}

// lane is one ordered sequence of commands, with a connection of its own.
type lane struct {
	cfg    *SenderConfig
	kind   peer.Kind
	outbox *outbox

	mu      sync.Mutex // guards all below; taken after Leader.mu
	leading bool       // outbox sends to the local proposer
	stream  *stream    // where outbox sends while another node leads
	dialing string     // the leader being dialed, or ""
	timeout rpc.AdaptiveTimeout
	closed  bool
}

func (l *lane) lead(p sink) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.disconnect()
	l.leading = p != nil
	l.outbox.retarget(p)
}

func (l *lane) follow(leader cluster.Member) {
	l.mu.Lock()
	defer l.mu.Unlock()
	same := l.stream != nil && l.stream.leader == leader.ID
	if l.leading || l.closed || same && !l.stream.broken.Load() || leader.ID != "" && leader.ID == l.dialing {
		return
	}
	if l.disconnect(); leader.ID == "" || leader.ID == l.cfg.NodeID {
		return
	}
	l.dialing = leader.ID
	timeout := l.timeout.Next()
	l.cfg.Go(func() {
		if same { // a leader that is not ready yet, or a former one, ends each stream at once
			time.Sleep(cluster.RetryDelay)
		}
		l.dial(leader, timeout)
	})
}

// dial connects to a leader, and uses the connection if it is still wanted by then.
func (l *lane) dial(leader cluster.Member, timeout time.Duration) {
	began := time.Now()
	conn, err := l.cfg.Dial(l.kind, leader, timeout)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.timeout.Record(began)
	wanted := l.dialing == leader.ID && !l.closed
	if wanted {
		l.dialing = ""
	}
	if err != nil {
		return // follow is called again soon
	}
	if !wanted {
		conn.Close()
		return
	}
	s := &stream{leader: leader.ID, frames: peer.NewFrames(conn)}
	l.cfg.Go(func() {
		if l.kind == peer.Renewals {
			s.receive(l.outbox.resolve, l.outbox.commit)
		} else {
			s.receive(l.outbox.resolve, l.cfg.OnCommit)
		}
		l.cfg.Recheck()
	})
	l.stream = s
	l.outbox.retarget(s)
}

// disconnect ends the stream or the dial, if there is one. l.mu is held.
func (l *lane) disconnect() {
	if l.dialing = ""; l.stream != nil {
		l.outbox.retarget(nil)
		l.stream.frames.Close()
		l.stream = nil
	}
}
