package raftfsm

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// Bounds of one log entry that packs the commands of many clients.
const (
	entryBytes = 1 << 20 // packing stops here; one command alone may be larger
	entryCount = 8192    // commands
)

// renewalDelay is how long a renewal waits for the entries in flight. After that it gets an
// entry of its own, so that the lease clock does not run on without it.
const renewalDelay = 20 * time.Millisecond

// proposer packs everything that waits for a group into one log entry after
// another, while this node leads the group. One proposer lives for one term.
type proposer struct {
	raft   *raft.Raft
	stamp  func() int64 // log time for the next entry
	failed func()       // called for each entry that was refused or lost

	// Set before run.
	stats      *groupStats
	pipelining *pipelining
	pause      *appendPause
	flush      func(cancel <-chan struct{}) error // waits for the local log's sync

	mu              sync.Mutex // guards all below
	queue, renewals sectionQueue
	progress        time.Time // when an entry last landed, or took off with none in flight
	pace            pace
	expect          map[string]section // per origin: what follows its last queued section
	ended           bool

	flying atomic.Int32 // entries with raft

	overdue *time.Timer     // fires when a renewal has waited for renewalDelay
	wake    chan struct{}   // capacity 1: a queue is not empty
	landed  chan struct{}   // capacity 1: an entry is no longer in flight
	quit    chan struct{}   // closed by end
	ctx     context.Context // cancelled by end
	cancel  context.CancelFunc
}

func newProposer(r *raft.Raft, stamp func() int64, failed func()) *proposer {
	p := &proposer{
		raft: r, stamp: stamp, failed: failed,
		expect: map[string]section{},
		wake:   make(chan struct{}, 1),
		landed: make(chan struct{}, 1),
		quit:   make(chan struct{}),
	}
	p.overdue = time.NewTimer(renewalDelay)
	p.overdue.Stop()
	p.ctx, p.cancel = context.WithCancel(context.Background())
	p.pace = newPace(&p.mu, entryCount)
	return p
}

// push queues a section. What of it was queued before is left out; what leaves
// a gap behind the origin's last section and its acknowledgements is dropped,
// since a proposal must keep the origin's order, and the origin will send it
// again from the gap on.
func (p *proposer) push(s section) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ended {
		return
	}
	if e, ok := p.expect[s.origin]; ok && e.start >= s.start {
		switch {
		case e.start > s.start: // of a process that has ended
			return
		case s.first > max(e.first, s.acked) || s.next() <= e.first:
			return
		case s.first < e.first:
			s.cmds = s.cmds[e.first-s.first:]
			s.first = e.first
		}
	}
	p.expect[s.origin] = section{origin: s.origin, start: s.start, first: s.next()}
	if _, renewals := nodeOf(s.origin); renewals {
		if p.renewals = append(p.renewals, s); len(p.renewals) == 1 {
			p.overdue.Reset(renewalDelay)
		}
	} else {
		p.queue = append(p.queue, s)
	}
	poke(p.wake)
	p.pace.came(s.looping)
}

// rewind makes push accept s even if it was queued before. The state machine then repeats
// the replies of the commands that it has applied.
func (p *proposer) rewind(s section) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.expect[s.origin].start == s.start {
		p.expect[s.origin] = section{origin: s.origin, start: s.start, first: s.first}
	}
}

// busy tells whether an entry is on its way, or will be.
func (p *proposer) busy() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.queue)+len(p.renewals) > 0 || p.flying.Load() > 0
}

// end drops what is queued and stops run. The origins will send it elsewhere.
func (p *proposer) end() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.ended {
		p.ended, p.queue, p.renewals = true, nil, nil
		close(p.quit)
		p.cancel()
	}
}

// run proposes until end. It waits for its turn before it packs, so that an entry
// holds all that has come in by the time it can leave.
func (p *proposer) run() {
	for p.awaitTurn() {
		select {
		case <-p.wake:
		case <-p.quit:
			return
		}
		p.pace.wait(p.quit)
		p.pause.wait()
		if sections := p.take(); len(sections) > 0 {
			p.propose(entry{kind: batchEntry, now: p.stamp(), sections: sections})
		}
	}
}

// awaitTurn returns true when another entry may start, and false after end. With entries in
// flight that takes a pipelining interval and an idle disk.
func (p *proposer) awaitTurn() bool {
	var elapsed <-chan time.Time
	if interval := p.pipelining.interval(); interval > 0 {
		elapsed = time.After(interval)
	}
	for limit := int32(1); p.flying.Load() >= limit; {
		select {
		case <-p.landed:
		case <-elapsed:
			_ = p.flush(p.quit) // a failed write ends the proposer
			limit = maxInFlight
		case <-p.overdue.C:
			p.proposeRenewals()
		case <-p.quit:
			return false
		}
	}
	return true
}

// proposeRenewals appends the waiting renewals out of turn. Such entries would hide a stall, in
// which clients wait for replies and cannot renew, so during one they do not advance the
// lease clock.
func (p *proposer) proposeRenewals() {
	p.pause.wait()
	p.mu.Lock()
	e := entry{kind: batchEntry, sections: p.takeRenewals()}
	if time.Since(p.progress) > leaseTick*time.Millisecond {
		e.kind = startEntry
	}
	p.mu.Unlock()
	if len(e.sections) > 0 {
		e.now = p.stamp()
		p.propose(e)
	}
}

func (p *proposer) propose(e entry) {
	size := 16
	for i := range e.sections {
		size += e.sections[i].size()
	}
	began := time.Now()
	p.mu.Lock()
	if p.flying.Add(1) == 1 {
		p.progress = began
	}
	p.mu.Unlock()
	f := p.raft.Apply(e.append(make([]byte, 0, size)), 0)
	go func() {
		err := awaitFuture(f, p.quit)
		p.mu.Lock()
		p.pace.ends()
		p.progress = time.Now()
		p.mu.Unlock()
		p.flying.Add(-1)
		poke(p.landed)
		if err != nil {
			p.end()
			p.failed()
			return
		}
		p.pipelining.commit.add(time.Since(began))
		p.stats.timed(OpCommit, began)
	}()
}

// take removes from the queues what goes into the next entry.
func (p *proposer) take() []section {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pace.leaves()
	out := p.queue.take(p.takeRenewals(), entryBytes)
	if len(p.queue)+len(p.renewals) > 0 {
		poke(p.wake)
	}
	return out
}

// takeRenewals removes the renewals for one entry; mu is held.
func (p *proposer) takeRenewals() []section {
	if len(p.renewals) == 0 {
		return nil
	}
	out := p.renewals.take(nil, renewalBytes)
	if len(p.renewals) > 0 {
		p.overdue.Reset(renewalDelay)
	} else {
		p.overdue.Stop()
	}
	return out
}

// sectionQueue holds sections in the order in which they arrived.
type sectionQueue []section

// take moves about room bytes from the front of the queue to out. It joins sections that
// follow one another.
func (q *sectionQueue) take(out []section, room int) []section {
	queue := *q
	for count := entryCount; len(queue) > 0 && room > 0 && count > 0; {
		s := queue[0]
		n := s.fit(room, count)
		part := s
		part.cmds = s.cmds[:n:n]
		room -= part.size()
		count -= n
		if last := len(out) - 1; last >= 0 && out[last].follows(&part) {
			out[last].cmds = append(out[last].cmds, part.cmds...)
			out[last].acked = max(out[last].acked, part.acked)
		} else {
			out = append(out, part)
		}
		if n < len(s.cmds) {
			queue[0].first += uint64(n)
			queue[0].cmds = s.cmds[n:]
			break
		}
		queue[0] = section{}
		queue = queue[1:]
	}
	if *q = queue; len(queue) == 0 {
		*q = nil
	}
	return out
}

// fit says how many of the section's commands go into an entry that has room
// for bytes and count: at least one.
func (s *section) fit(bytes, count int) int {
	n := 0
	for n < len(s.cmds) && n < count {
		bytes -= len(s.cmds[n]) + 4
		if bytes < 0 && n > 0 {
			break
		}
		n++
	}
	return n
}
