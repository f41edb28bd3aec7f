package raftfsm

import (
	"sync"
	"sync/atomic"
	"time"
)

// With several groups, the commands of closed-loop clients trickle into many small entries, each
// with the full cost of replication. The leaders cannot wait for them as pace.go does, because
// a client's next command goes to another group. So the client's node releases them to all
// groups in rounds, which also lets the groups share syncs and packets.
const (
	// maxRoundTime is how long a round waits for any one group.
	maxRoundTime = 20 * time.Millisecond
	// roundPause is how long nothing is held after that, so that a slow group costs the others
	// at most a tenth of their time.
	roundPause = 10 * maxRoundTime
)

// writeRounds holds back the commands of a node's closed-loop clients.
type writeRounds struct {
	rounds *rounds[*roundSink]
	quit   <-chan struct{}
	resume atomic.Pointer[time.Time] // nil unless paused
}

func newWriteRounds(quit <-chan struct{}) *writeRounds {
	w := &writeRounds{quit: quit}
	w.rounds = newRounds(quit, w.round)
	return w
}

func (w *writeRounds) paused() bool {
	at := w.resume.Load()
	return at != nil && time.Now().Before(*at)
}

// round releases what is held and waits for the replies.
func (w *writeRounds) round(sinks []*roundSink) {
	var answers []<-chan struct{}
	for _, s := range sinks {
		if answered := s.release(); answered != nil {
			answers = append(answers, answered)
		}
	}
	if w.paused() {
		return
	}
	limit := time.NewTimer(maxRoundTime)
	defer limit.Stop()
	for _, answered := range answers {
		select {
		case <-answered:
			limit.Reset(maxRoundTime)
		case <-w.quit:
			return
		case <-limit.C:
			w.resume.Store(new(time.Now().Add(roundPause)))
			return
		}
	}
}

// roundSink is a sink in front of a group's leader that takes part in writeRounds.
type roundSink struct {
	to      sink
	rounds  *writeRounds
	enabled func() bool

	mu       sync.Mutex // guards all below; held across to.push, for the order
	held     section
	awaited  uint64        // the sequence number that follows the last round's
	answered chan struct{} // closed when awaited is reached; then nil
}

// push implements sink. Other clients' commands join the rounds while there are any.
func (r *roundSink) push(s section) {
	hold := r.enabled() && (s.looping > 0 || r.rounds.rounds.busy()) && !r.rounds.paused()
	r.mu.Lock()
	if !hold || !r.held.follows(&s) {
		r.flush()
	}
	switch {
	case !hold:
		r.to.push(s)
	case len(r.held.cmds) == 0:
		r.held = s
		r.held.cmds, r.held.looping = s.cmds[:len(s.cmds):len(s.cmds)], 0 // the leader need not wait again
	default:
		r.held.cmds, r.held.acked = append(r.held.cmds, s.cmds...), s.acked
	}
	r.mu.Unlock()
	if hold {
		r.rounds.rounds.add(r, s.looping)
	}
}

// flush requires r.mu.
func (r *roundSink) flush() {
	if len(r.held.cmds) > 0 {
		r.to.push(r.held)
		r.held = section{}
	}
}

// release sends the held commands. The channel is closed once they are answered, and is nil if
// there were none.
func (r *roundSink) release() <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.held.cmds) == 0 {
		return nil
	}
	r.awaited, r.answered = r.held.next(), make(chan struct{})
	r.flush()
	return r.answered
}

// replied notes that the commands before sequence number next have been answered.
func (r *roundSink) replied(next uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.answered != nil && next >= r.awaited {
		close(r.answered)
		r.answered = nil
	}
}

// sendTo turns the outbox to a leader's sink.
func (r *Route) sendTo(leader sink) {
	n := r.node
	s := &roundSink{to: leader, rounds: n.writeRounds, enabled: func() bool { return n.Groups() > 1 }}
	r.sink.Store(s)
	r.outbox.retarget(s)
}

// resolve takes the replies to this node's commands from sequence number first on.
func (r *Route) resolve(start, first uint64, replies [][]byte) {
	r.outbox.resolve(start, first, replies)
	if s := r.sink.Load(); s != nil && start == r.outbox.start {
		s.replied(first + uint64(len(replies)))
	}
}
