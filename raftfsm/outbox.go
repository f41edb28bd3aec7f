package raftfsm

import (
	"context"
	"errors"
	"sync"
	"time"

	"coordd/raftfsm/internal/storage"
)

var (
	// ErrUnavailable means that no leader could be reached in time and that the
	// commands were not carried out.
	ErrUnavailable = errors.New("no leader could be reached; nothing was changed")
	// ErrUnknownOutcome means that the commands were handed to a leader and no
	// answer came in time: each was applied once or not at all.
	ErrUnknownOutcome = errors.New("the outcome is not known")
	// ErrTooLarge means that a command is larger than MaxEntryBytes, and that
	// nothing was changed; it will be so each time.
	ErrTooLarge = errors.New("the command is larger than a log entry may be; nothing was changed")
)

// sink takes the commands of this node to the leader of a group: the local
// proposer or a stream to another node. It must not block, and must not call
// back into the outbox.
type sink interface {
	push(s section)
}

// The leader gets no more of a node than it can commit soon: what it has is applied
// also when its client has long been told that the outcome is not known, and more of
// it than can be committed would fill its memory. The rest waits here, and is dropped
// when its client gives up, or a little before: what came to the leader when its time
// is nearly over would be work for nobody, and all work would be that.
// Bytes do not tell how long scripts run, so a leader that answers nothing for a while
// gets nothing more.
const (
	busyAfter  = 3 * time.Second
	mostHanded = 4 * entryBytes // without an answer; the last command may exceed it
	slotBytes  = 64             // what a command takes beside its text
)

// ackBytes of replies are worth an entry of their own that acknowledges them. Every replica
// keeps replies until then, and the next command may be long in coming.
const ackBytes = 256 << 10

// outbox numbers the commands that clients of this node send to one group and
// keeps each until its answer is there, so that all that is unanswered can be
// sent again, in order, to the next leader.
type outbox struct {
	origin string
	start  uint64

	mu      sync.Mutex // guards all below; held across sink.push, which does not block
	base    uint64     // number of slots[0]; all below have their answers
	slots   []slot
	closed  bool
	sink    sink      // nil while no leader is known
	handed  int       // slots[:handed] are what it got
	flying  int       // bytes of those without an answer
	unacked int       // bytes of replies that no section has acknowledged yet
	heard   time.Time // when the sink last answered, or got something and owed nothing
	sent    time.Time // when the sink last got something, or answered
}

// slot is one command without an answer yet.
type slot struct {
	call   *call // nil once the command is answered or given up
	at     int32 // which of the call's replies this is
	flying int32 // its part of outbox.flying
	cmd    []byte
	done   bool // answered
}

// call is one Propose: it is done when all its replies are there.
type call struct {
	replies [][]byte
	left    int
	pushed  bool          // some sink got it: from here on it may be applied
	done    chan struct{} // closed when left is 0, or with the outbox
}

func newOutbox(origin string, start uint64) *outbox {
	return &outbox{origin: origin, start: start, base: 1}
}

// propose sends cmds to the group's leader, in order, and waits for their
// replies. When ctx ends first it gives up with ErrUnavailable or
// ErrUnknownOutcome. The commands' bytes belong to the outbox from here on.
func (o *outbox) propose(ctx context.Context, cmds [][]byte) ([][]byte, error) {
	return o.proposeNotify(ctx, cmds, func() {})
}

// proposeNotify is propose, and calls queued once the commands are numbered.
func (o *outbox) proposeNotify(ctx context.Context, cmds [][]byte, queued func()) ([][]byte, error) {
	for _, cmd := range cmds {
		if len(cmd) > MaxEntryBytes {
			return nil, ErrTooLarge
		}
	}
	c := &call{replies: make([][]byte, len(cmds)), left: len(cmds), done: make(chan struct{})}
	looping := ofLoops(ctx, len(cmds))
	o.mu.Lock()
	if o.closed {
		o.mu.Unlock()
		return nil, ErrUnavailable
	}
	first := o.base + uint64(len(o.slots))
	for i, cmd := range cmds {
		o.slots = append(o.slots, slot{call: c, at: int32(i), cmd: cmd})
	}
	o.hand(cmds, looping)
	var late <-chan time.Time
	if end, ok := ctx.Deadline(); ok && !c.pushed {
		late = time.After(time.Until(end) / 4 * 3)
	}
	o.mu.Unlock()
	queued()
	for {
		select {
		case <-c.done:
			if c.left == 0 {
				return c.replies, nil
			}
		case <-late:
			late = nil
			if !o.holdsBack(c) {
				continue
			}
		case <-ctx.Done():
		}
		return o.giveUp(c, first, len(cmds))
	}
}

// holdsBack tells whether there is a leader that has not got a call, since it has
// enough to do.
func (o *outbox) holdsBack(c *call) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.sink != nil && !c.pushed
}

// giveUp stops waiting for a call. Its commands become empty ones, so that a
// later sending cannot apply them long after their client has gone.
func (o *outbox) giveUp(c *call, first uint64, n int) ([][]byte, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if c.left == 0 {
		return c.replies, nil
	}
	for i := range n {
		at := int64(first) + int64(i) - int64(o.base)
		if at >= 0 && o.slots[at].call == c {
			o.slots[at].cmd, o.slots[at].call = nil, nil
		}
	}
	if c.pushed {
		return nil, ErrUnknownOutcome
	}
	return nil, ErrUnavailable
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

// retarget turns to another sink (nil: none) and sends it all that is unanswered.
func (o *outbox) retarget(s sink) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.sink = s
	o.takeBack()
	o.hand(nil, 0)
}

// resendAfter sends everything again when the sink has had it for longer than
// age and the oldest command is still unanswered: whatever was lost on the way
// is mended, and what was not lost is recognised by its number.
func (o *outbox) resendAfter(age time.Duration) {
	o.mu.Lock()
	defer o.mu.Unlock()
	age += 3 * storage.WriteTime(o.flying) // large commands are forwarded, replicated and synced
	if o.sink != nil && o.handed > 0 && time.Since(o.sent) > age {
		n := o.handed
		o.takeBack()
		o.handUpTo(n, nil, 0)
	}
}

// takeBack counts nothing as handed over any more.
func (o *outbox) takeBack() {
	for i := range o.slots[:o.handed] {
		o.slots[i].flying = 0
	}
	o.handed, o.flying = 0, 0
}

// hand gives the sink what it has not got, as far as that may be. newest are the
// commands of the last slots, if the caller has them at hand; looping is of those.
func (o *outbox) hand(newest [][]byte, looping int) {
	if o.flying == 0 {
		o.heard = time.Now()
	}
	if o.sink != nil && time.Since(o.heard) < busyAfter {
		o.handUpTo(len(o.slots), newest, looping)
	}
}

// handUpTo is hand for slots[:end], however long the sink has been silent.
func (o *outbox) handUpTo(end int, newest [][]byte, looping int) {
	from := o.handed
	for o.handed < end && o.flying < mostHanded {
		s := &o.slots[o.handed]
		s.flying = int32(len(s.cmd) + slotBytes)
		o.flying += int(s.flying)
		if s.call != nil {
			s.call.pushed = true
		}
		o.handed++
	}
	if from == o.handed {
		return
	}
	cmds := newest
	if o.handed < len(o.slots) || o.handed-from != len(newest) {
		cmds, looping = make([][]byte, 0, o.handed-from), 0
		for _, s := range o.slots[from:o.handed] {
			cmds = append(cmds, s.cmd)
		}
	}
	o.sent, o.unacked = time.Now(), 0
	o.sink.push(section{origin: o.origin, start: o.start, acked: o.base, first: o.base + uint64(from), cmds: cmds, looping: looping})
}

// foreign tells whether commands numbered up to next, of a start of this node, were sent by
// another process: one on a newer copy of the data folder.
func (o *outbox) foreign(start, next uint64) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return start > o.start || start == o.start && next > o.base+uint64(len(o.slots))
}

// resolve takes the replies of the commands numbered from first on. Replies
// that are not waited for, or no more, are ignored.
func (o *outbox) resolve(start, first uint64, replies [][]byte) {
	if start != o.start {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.sent = time.Now()
	o.heard = o.sent
	for i, r := range replies {
		at := int64(first) + int64(i) - int64(o.base)
		if at < 0 || at >= int64(len(o.slots)) {
			continue
		}
		o.flying -= int(o.slots[at].flying)
		o.slots[at].answer(r)
		o.unacked += len(r)
	}
	o.trim()
	if len(o.slots) == 0 && o.unacked > ackBytes {
		o.slots = append(o.slots, slot{})
	}
	o.hand(nil, 0)
}

func (s *slot) answer(r []byte) {
	s.cmd, s.flying, s.done = nil, 0, true
	c := s.call
	if c == nil {
		return
	}
	s.call = nil
	c.replies[s.at] = r
	c.left--
	if c.left == 0 {
		close(c.done)
	}
}

// trim forgets the answered slots at the front. One in the middle stays: it
// was answered out of turn (this node took a snapshot that held the ones
// before it), and those will be asked for again.
func (o *outbox) trim() {
	n := 0
	for n < len(o.slots) && o.slots[n].done {
		n++
	}
	clear(o.slots[:n])
	o.slots = o.slots[n:]
	o.base += uint64(n)
	o.handed = max(0, o.handed-n)
	if len(o.slots) == 0 && cap(o.slots) > keepSlots {
		o.slots = nil
	}
}

// keepSlots is how many slots an outbox keeps allocated while it is idle.
const keepSlots = 4096
