// Package proposal is the write path of a group, from Submit on any node to a log entry.
//
// On every node a Sender numbers the commands, keeps them in an outbox until they are answered,
// and streams them to the leader. After a leader change it resends all that is unanswered; package
// entry deduplicates. On the leader, a Leader batches the commands of all nodes into log entries
// (group commit) and sends the replies back. Commands are never forwarded a second time.
package proposal

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"coordd/internal/renewal"
	"coordd/internal/submit"
	"coordd/internal/wait"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/entry"
	"coordd/raftfsm/internal/storage"
)

// ErrTooLarge means that a command exceeds entry.MaxCommandBytes.
var ErrTooLarge = errors.New("the command is larger than a log entry may be; nothing was changed")

// sink takes commands to the leader: its proposer, or a stream to it. push must not block or
// call back into the outbox.
type sink interface {
	push(s entry.Section)
}

// Backpressure. The leader commits whatever it has received, even after the client has timed out,
// so it gets only what it can commit soon. The rest waits in the outbox, where it can be dropped.
// Bytes do not tell how long scripts run, so a leader that has stopped answering gets nothing more.
const (
	stalledAfter = 3 * time.Second
	maxInFlight  = 4 * entry.BatchBytes // unanswered; the last command may exceed it
	slotBytes    = 64                   // overhead of a command
)

const (
	// ackBytes of replies are worth an entry that only acknowledges them. Every replica keeps
	// replies until then, and the next command may be long in coming.
	ackBytes  = 256 << 10
	idleSlots = 4096 // that an empty outbox keeps allocated
)

// outbox numbers one origin's commands, and keeps each until it is answered.
type outbox struct {
	origin string
	start  uint64

	mu       sync.Mutex // guards all below; held across sink.push
	base     uint64     // sequence number of slots[0]; all lower ones are answered
	slots    []slot
	closed   bool
	sink     sink      // nil while no leader is known
	sent     int       // slots[:sent] were pushed to it
	inFlight int       // bytes of those that are neither answered nor known to be committed
	unacked  int       // bytes of replies that no section has acknowledged yet
	heard    time.Time // when the sink last answered, or got something while it owed nothing
	active   time.Time // when it last answered or got something
}

// slot is one command.
type slot struct {
	call      *call // nil once the command is answered or abandoned
	at        int32 // its position in the call
	inFlight  int32 // its part of outbox.inFlight
	cmd       []byte
	answered  bool
	committed bool // the leader has said so, and owes nothing more until a slow command ends
}

// call is one proposal. It implements submit.Future.
type call struct {
	outbox    *outbox
	ctx       context.Context
	first     uint64           // sequence number
	late      <-chan time.Time // a command that is sent after that would probably time out; may be nil
	done      chan struct{}    // closed when left is 0, or with the outbox
	committed wait.Signal      // all its commands are; nil unless it is an early renewal

	// Guarded by outbox.mu.
	replies [][]byte
	left    int
	pushed  bool // some sink got it, so it may be applied
}

func newOutbox(origin string, start uint64) *outbox {
	return &outbox{origin: origin, start: start, base: 1}
}

// Submit implements submit.Log. An early renewal may end with renewal.ErrCommitted.
func (o *outbox) Submit(ctx context.Context, cmds [][]byte, options submit.Options) submit.Future {
	if exceeds(cmds, entry.MaxCommandBytes) {
		return submit.Failed(ErrTooLarge)
	}
	c := &call{outbox: o, ctx: ctx, replies: make([][]byte, len(cmds)), left: len(cmds), done: make(chan struct{})}
	if options.Early {
		c.committed = wait.NewSignal()
	}
	closedLoop := 0
	if options.ClosedLoop {
		closedLoop = len(cmds)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.closed {
		return submit.Failed(cluster.ErrUnavailable)
	}
	c.first = o.base + uint64(len(o.slots))
	for i, cmd := range cmds {
		o.slots = append(o.slots, slot{call: c, at: int32(i), cmd: cmd})
	}
	o.send(cmds, closedLoop)
	if end, ok := ctx.Deadline(); ok && !c.pushed {
		c.late = time.After(time.Until(end) / 4 * 3)
	}
	return c
}

// Wait implements submit.Future.
func (c *call) Wait() ([][]byte, error) {
	for {
		select {
		case <-c.done:
			if c.left == 0 {
				return c.replies, nil
			}
		case <-c.committed:
			return nil, renewal.ErrCommitted
		case <-c.late:
			if !c.outbox.throttled(c) {
				continue
			}
		case <-c.ctx.Done():
		}
		return c.outbox.abandon(c)
	}
}

func exceeds(cmds [][]byte, limit int) bool {
	return slices.ContainsFunc(cmds, func(cmd []byte) bool { return len(cmd) > limit })
}

// throttled reports whether there is a leader, and backpressure keeps a call from it.
func (o *outbox) throttled(c *call) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.sink != nil && !c.pushed
}

// abandon empties a call's commands, so that a resend cannot apply them long after the client has gone.
func (o *outbox) abandon(c *call) ([][]byte, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if c.left == 0 {
		return c.replies, nil
	}
	for i := range c.replies {
		if at := int64(c.first) + int64(i) - int64(o.base); at >= 0 && o.slots[at].call == c {
			o.slots[at].cmd, o.slots[at].call = nil, nil
		}
	}
	if c.pushed {
		return nil, cluster.ErrUnknownOutcome
	}
	return nil, cluster.ErrUnavailable
}

// close fails all pending and future calls.
func (o *outbox) close() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.closed = true
	var last *call // the slots of a call are adjacent
	for i := range o.slots {
		s := &o.slots[i]
		if s.call != nil && s.call != last {
			last = s.call
			close(last.done)
		}
		s.cmd, s.call = nil, nil
	}
}

// retarget switches to another sink, which may be nil, and sends it all that is unanswered.
func (o *outbox) retarget(s sink) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.sink = s
	o.rewind()
	o.send(nil, 0)
}

// resendAfter repeats the unanswered commands if the sink has been inactive for longer than age.
func (o *outbox) resendAfter(age time.Duration) {
	o.mu.Lock()
	defer o.mu.Unlock()
	age += 3 * storage.WriteTime(o.inFlight) // large commands are forwarded, replicated and synced
	if n := o.sent; o.sink != nil && n > 0 && time.Since(o.active) > age {
		o.rewind()
		o.sendUpTo(n, nil, 0)
	}
}

// rewind marks all commands as not sent.
func (o *outbox) rewind() {
	for i := range o.slots[:o.sent] {
		o.slots[i].inFlight = 0
	}
	o.sent, o.inFlight = 0, 0
}

// send pushes what backpressure allows. newest, if not nil, are the commands of the last slots,
// closedLoop of which are from closed-loop clients.
func (o *outbox) send(newest [][]byte, closedLoop int) {
	if o.inFlight == 0 {
		o.heard = time.Now()
	}
	if o.sink != nil && time.Since(o.heard) < stalledAfter {
		o.sendUpTo(len(o.slots), newest, closedLoop)
	}
}

// sendUpTo is send for slots[:end], however long the sink has been silent.
func (o *outbox) sendUpTo(end int, newest [][]byte, closedLoop int) {
	from := o.sent
	for ; o.sent < end && o.inFlight < maxInFlight; o.sent++ {
		s := &o.slots[o.sent]
		if !s.committed {
			s.inFlight = int32(len(s.cmd) + slotBytes)
			o.inFlight += int(s.inFlight)
		}
		if s.call != nil {
			s.call.pushed = true
		}
	}
	if from == o.sent {
		return
	}
	cmds := newest
	if o.sent < len(o.slots) || o.sent-from != len(newest) {
		cmds, closedLoop = make([][]byte, 0, o.sent-from), 0
		for _, s := range o.slots[from:o.sent] {
			cmds = append(cmds, s.cmd)
		}
	}
	o.active, o.unacked = time.Now(), 0
	o.sink.push(entry.Section{Origin: o.origin, Start: o.start, Acked: o.base, First: o.base + uint64(from), Cmds: cmds, ClosedLoop: closedLoop})
}

// foreign reports whether commands numbered up to next were sent by another process, which ran
// on a newer copy of the data directory.
func (o *outbox) foreign(start, next uint64) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return start > o.start || start == o.start && next > o.base+uint64(len(o.slots))
}

// resolve takes the replies of the commands from first on. It ignores those that it has already.
func (o *outbox) resolve(start, first uint64, replies [][]byte) {
	if start != o.start {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.active = time.Now()
	o.heard = o.active
	for i, r := range replies {
		if at := int64(first) + int64(i) - int64(o.base); at >= 0 && at < int64(len(o.slots)) {
			o.inFlight -= int(o.slots[at].inFlight)
			o.slots[at].answer(r)
			o.unacked += len(r)
		}
	}
	o.trim()
	if len(o.slots) == 0 && o.unacked > ackBytes {
		o.slots = append(o.slots, slot{})
	}
	o.send(nil, 0)
}

// commit takes the news that the commands before next are committed, but not applied.
func (o *outbox) commit(start, next uint64) {
	if start != o.start {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.active = time.Now()
	o.heard = o.active
	for i := 0; i < len(o.slots) && o.base+uint64(i) < next; i++ {
		s := &o.slots[i]
		o.inFlight -= int(s.inFlight)
		s.inFlight, s.committed = 0, true
		if c := s.call; c != nil && c.committed != nil && int(s.at) == len(c.replies)-1 {
			c.committed.Notify()
		}
	}
	o.send(nil, 0)
}

func (s *slot) answer(reply []byte) {
	if c := s.call; c != nil {
		c.replies[s.at] = reply
		if c.left--; c.left == 0 {
			close(c.done)
		}
	}
	*s = slot{answered: true}
}

// trim drops the answered slots at the front. One in the middle was answered out of order, because
// this node has installed a snapshot with the earlier ones, which will be asked for again.
func (o *outbox) trim() {
	n := 0
	for n < len(o.slots) && o.slots[n].answered {
		o.inFlight -= int(o.slots[n].inFlight) // it may have been resent after its reply
		n++
	}
	clear(o.slots[:n])
	o.slots = o.slots[n:]
	o.base += uint64(n)
	o.sent = max(0, o.sent-n)
	if len(o.slots) == 0 && cap(o.slots) > idleSlots {
		o.slots = nil
	}
}
