package proposal

import (
	"context"
	"net"
	"sync"
	"time"

	"coordd/internal/stall"
	"coordd/internal/wait"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/entry"
	"coordd/raftfsm/internal/replica"
	"coordd/raftfsm/peer"
)

// Leader serves a group's writes while this node leads it.
type Leader struct {
	replica *replica.Replica
	sender  *Sender
	cfg     LeaderConfig
	applied wait.Signal

	mu       sync.Mutex              // guards all below
	proposer *proposer               // nil unless this node serves
	streams  map[string]*peer.Frames // from other nodes, by origin
	starting bool                    // Prepare is running
}

// LeaderConfig connects a Leader to its group.
type LeaderConfig struct {
	// Prepare commits the first entries of a term. Once they are applied, so are all earlier ones.
	Prepare func(term uint64) error
	OnServe func()      // this node has begun to serve
	Placed  func() bool // some nodes may lack a replica of the group
}

// NewLeader returns a Leader that does not serve until Update finds that it should.
func NewLeader(r *replica.Replica, s *Sender, cfg LeaderConfig) *Leader {
	return &Leader{replica: r, sender: s, cfg: cfg, applied: wait.NewSignal(), streams: map[string]*peer.Frames{}}
}

// Update starts or stops serving as raft's state requires, and reports whether this node leads.
func (l *Leader) Update() bool {
	r := l.replica
	leads, term := r.IsLeader(), r.Term()
	if serving := r.ServingTerm(); serving != 0 && (!leads || serving != term) {
		l.StepDown()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if leads && !l.starting && l.proposer == nil {
		l.starting = true
		l.sender.Follow(cluster.Member{})
		r.Go(func() { l.start(term) })
	}
	return leads
}

const prepareRetry = 20 * time.Millisecond

func (l *Leader) start(term uint64) {
	r := l.replica
	defer r.Changed.Notify()
	err := l.cfg.Prepare(term)
	if err != nil {
		wait.Sleep(r.Context, prepareRetry)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.starting = false
	// Terms only grow: if it is still the same one, the entries are of this term.
	if err != nil || r.Term() != term || !r.IsLeader() || r.Closed() {
		return
	}
	l.proposer = newProposer(r, l.failed)
	l.proposer.commits = commitWatch{replica: r, report: l.committed}
	l.proposer.gate.Machine, _ = r.Machine.(stall.Timed)
	r.Standby.Store(false)
	r.SetServingTerm(term)
	r.Go(l.proposer.run)
	l.sender.lead(l.proposer)
	l.cfg.OnServe()
}

// failed retires a proposer whose entry was refused. If this node still leads it starts over, and
// all origins resend their commands in order.
func (l *Leader) failed(p *proposer) {
	if l.current() == p {
		l.StepDown()
	}
	l.replica.Changed.Notify()
}

func (l *Leader) current() *proposer {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.proposer
}

// StepDown stops serving.
func (l *Leader) StepDown() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.replica.SetServingTerm(0); l.proposer == nil {
		return
	}
	l.proposer.stop()
	l.proposer = nil
	l.sender.lead(nil)
	for _, f := range l.streams {
		f.Close()
	}
	clear(l.streams)
}

// Serving returns a context that ends when this node stops serving, or nil if it does not serve.
func (l *Leader) Serving() context.Context {
	if p := l.current(); p != nil {
		return p.ctx
	}
	return nil
}

// Forget drops the position of an origin that will send nothing more.
func (l *Leader) Forget(origin string) {
	if p := l.current(); p != nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.expect, origin)
	}
}

// Deliver takes replies from the state machine to their origin, if it is connected or this node.
func (l *Leader) Deliver(origin string, start, first uint64, replies [][]byte) {
	if l.sender.deliver(origin, start, first, replies) {
		return
	}
	l.mu.Lock()
	f := l.streams[origin]
	l.mu.Unlock()
	if f != nil {
		sendReplies(f, entry.Section{Start: start, First: first, Cmds: replies})
	}
}

// committed tells the origin of renewals that a section is committed.
func (l *Leader) committed(s entry.Section) {
	if own := l.sender.renewals.outbox; s.Origin == own.origin {
		own.commit(s.Start, s.Next())
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if f := l.streams[s.Origin]; f != nil {
		notice := entry.Section{Start: noticeStart, Acked: s.Start, First: s.Next()}
		_ = f.Send(notice.Append) // an error ends the stream, and its reader notices
	}
}

// Serve takes a lane of another node until it ends, which is at once if this node does not serve.
func (l *Leader) Serve(conn net.Conn, node string, kind peer.Kind) {
	origin, f := node, peer.NewFrames(conn)
	defer f.Close()
	if kind == peer.Renewals {
		origin += renewalSuffix
	}
	p := l.attach(origin, f)
	if p == nil {
		return
	}
	defer l.ifAttached(origin, f, func() { delete(l.streams, origin) })
	l.announce(l.replica.Applied()) // the node may have restarted
	for first := true; ; first = false {
		b, err := f.Receive()
		if err != nil {
			return
		}
		s, err := parseRequest(b)
		if err != nil || s.Origin != origin {
			return
		}
		// A stream begins at the origin's oldest unanswered command. A node without a replica has
		// no other way to get the replies that were lost with its last stream.
		if l.replica.Env.Heard(node); first && l.cfg.Placed() {
			l.ifAttached(origin, f, func() { p.repeat(s) })
		} else {
			p.push(s)
		}
	}
}

func (l *Leader) attach(origin string, f *peer.Frames) *proposer {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.proposer != nil {
		if old := l.streams[origin]; old != nil {
			old.Close()
		}
		l.streams[origin] = f
	}
	return l.proposer
}

// ifAttached calls then with l.mu held, unless a newer stream has replaced f.
func (l *Leader) ifAttached(origin string, f *peer.Frames, then func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.streams[origin] == f {
		then()
	}
}

// A follower learns of a commit with the next entry, or up to replica.CommitTimeout later, which
// is too late for its blocked clients. So an idle leader sends a commit notice. It first waits for
// another entry, for longer on an overloaded node, where notices add to the load.
const (
	noticePause    = time.Millisecond
	maxNoticePause = 10 * time.Millisecond
	noticeBacklog  = 64 << 10 // unsent bytes from which a follower gets no more notices
)

// Applied must be called when the leader has applied entries.
func (l *Leader) Applied() { l.applied.Notify() }

// AnnounceCommits sends commit notices until the replica stops. An entry that follows an idle
// moment is announced without the pause, since another is then unlikely to come within it.
func (l *Leader) AnnounceCommits() {
	r, pause := l.replica, time.NewTimer(time.Hour)
	defer pause.Stop()
	var announced uint64
	for idle := false; ; {
		announce := idle
		select {
		case <-r.Context.Done():
			return
		case <-l.applied:
			idle = false
			pause.Reset(min(max(r.Stats.Latency[replica.OpCommit].Excess(), noticePause), maxNoticePause))
		case <-pause.C:
			p := l.current()
			idle = p != nil && !p.busy()
			announce = idle
		}
		if index := r.Applied(); announce && index > announced && l.announce(index) {
			announced = index
		}
	}
}

func (l *Leader) announce(index uint64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	notice := entry.Section{Start: noticeStart, Acked: l.replica.ServingTerm(), First: index}
	for _, s := range l.replica.Servers() { // nodes without a replica have streams too
		if f := l.streams[s.ID]; f != nil && f.Unsent() < noticeBacklog {
			_ = f.Send(notice.Append) // an error ends the stream, and its reader notices
		}
	}
	return l.proposer != nil
}
