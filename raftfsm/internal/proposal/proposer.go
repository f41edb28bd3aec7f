package proposal

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"coordd/internal/stall"
	"coordd/internal/wait"
	"coordd/raftfsm/internal/batching"
	"coordd/raftfsm/internal/entry"
	"coordd/raftfsm/internal/fsm"
	"coordd/raftfsm/internal/replica"
	"coordd/raftfsm/internal/transport"
)

const (
	// renewalDelay is how long a renewal waits for the entries in flight. After that it gets an
	// entry of its own, so that the lease clock does not run on without it.
	renewalDelay = 20 * time.Millisecond
	// delayPerEntry in flight replaces that when it is longer. Raft commits only 128 batches ahead of
	// apply, and these must last through a slow command: they do for about a minute.
	delayPerEntry = 8 * time.Millisecond
	// deferralPause follows an entry with deferred commands, which come back at once. It also brings them
	// together in the next entry, where the oldest runs first.
	deferralPause = 10 * time.Millisecond
)

// proposer implements group commit: it batches all waiting commands into one log entry after
// another. It lives for one term.
type proposer struct {
	replica *replica.Replica
	failed  func(*proposer) // called for each entry that was refused or lost
	commits commitWatch
	gate    stall.Gate                         // without a Machine if entries are not timed
	flush   func(cancel <-chan struct{}) error // waits for the sync of the local log

	mu              sync.Mutex // guards all below
	queue, renewals sectionQueue
	progress        time.Time // when an entry last committed, or started with none in flight
	delay           batching.Delay
	expect          map[string]position // by origin: what follows its last queued section

	inFlight atomic.Int32 // entries with raft
	inTurn   atomic.Int32 // those of them that waited for their turn
	overdue  *time.Timer  // fires when a renewal has waited for renewalDelay
	queued   wait.Signal
	finished wait.Signal   // an entry is no longer in flight
	quit     chan struct{} // ctx.Done, in the type that raft's futures need
	ctx      context.Context
	cancel   context.CancelFunc
}

type position struct{ start, next uint64 }

func newProposer(r *replica.Replica, failed func(*proposer)) *proposer {
	p := &proposer{
		replica: r, failed: failed, flush: r.Log.Flush, expect: map[string]position{}, overdue: time.NewTimer(renewalDelay),
		queued: wait.NewSignal(), finished: wait.NewSignal(), quit: make(chan struct{}),
	}
	p.overdue.Stop()
	p.ctx, p.cancel = context.WithCancel(context.Background())
	p.delay = batching.NewDelay(&p.mu)
	return p
}

// push queues the commands of a section that were not queued before. It drops a section that
// would leave a gap, because the origin's order must be kept; the origin resends from the gap on.
func (p *proposer) push(s entry.Section) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ctx.Err() != nil {
		return
	}
	if e, ok := p.expect[s.Origin]; ok && e.start >= s.Start {
		if e.start > s.Start || s.First > max(e.next, s.Acked) || s.Next() <= e.next {
			return
		}
		if s.First < e.next {
			s.Cmds, s.First = s.Cmds[e.next-s.First:], e.next
		}
	}
	p.expect[s.Origin] = position{s.Start, s.Next()}
	if _, renewals := NodeOf(s.Origin); !renewals {
		p.queue = append(p.queue, s)
	} else if p.renewals = append(p.renewals, s); len(p.renewals) == 1 {
		p.overdue.Reset(p.renewalDelay())
	}
	p.queued.Notify()
	p.delay.Arrive(s.ClosedLoop)
}

func (p *proposer) renewalDelay() time.Duration {
	return max(renewalDelay, delayPerEntry*time.Duration(p.inFlight.Load()))
}

// repeat is push, even for commands that were queued before. The state machine then repeats the
// replies of those that it has applied.
func (p *proposer) repeat(s entry.Section) {
	p.mu.Lock()
	if p.expect[s.Origin].start == s.Start {
		p.expect[s.Origin] = position{s.Start, s.First}
	}
	p.mu.Unlock()
	p.push(s)
}

// busy reports whether another entry will be applied. One stays in flight for a moment after that.
func (p *proposer) busy() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.queue)+len(p.renewals) > 0 || p.inFlight.Load() > 0 && p.replica.Raft.LastIndex() > p.replica.Applied()
}

// stop drops what is queued and ends run. The origins resend it to the next leader.
func (p *proposer) stop() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ctx.Err() == nil {
		p.queue, p.renewals = nil, nil
		close(p.quit)
		p.cancel()
	}
}

// run proposes until stop. It builds an entry only when that can leave, so that it holds all that
// has arrived by then.
func (p *proposer) run() {
	for p.awaitTurn() {
		select {
		case <-p.queued:
		case <-p.quit:
			return
		}
		p.delay.Wait(p.quit)
		p.awaitSlowCommand()
		p.replica.Pause.Wait()
		sections := p.take()
		deferred := p.deferRepeats(sections)
		p.propose(entry.Batch, sections, true)
		if deferred {
			wait.Sleep(p.ctx, deferralPause)
		}
	}
}

// pipelineInterval returns the least time between the starts of two entries in flight, or 0 if
// there should be only one. The disk syncs one entry at a time, so pipelining saves only the time
// spent on the network, and pays once that is the larger part of a commit.
func pipelineInterval(sync, commit time.Duration) time.Duration {
	if commit-sync < max(sync, batching.MinNetworkTime) {
		return 0
	}
	return commit / transport.PipelineDepth
}

// awaitTurn returns true when another entry may start, and false after stop. With entries in
// flight that takes a pipeline interval and an idle disk. Entries out of turn do not count: steady
// renewals always have some in flight, and would starve all other commands.
func (p *proposer) awaitTurn() bool {
	var elapsed <-chan time.Time
	latency := &p.replica.Stats.Latency
	if interval := pipelineInterval(latency[replica.OpFsync].Lowest(), latency[replica.OpCommit].Lowest()); interval > 0 {
		elapsed = time.After(interval)
	}
	for limit := int32(1); p.inTurn.Load() >= limit; {
		select {
		case <-p.finished:
		case <-elapsed:
			_ = p.flush(p.quit) // a failed write stops the proposer
			limit = transport.PipelineDepth
		case <-p.overdue.C:
			p.proposeRenewals()
		case <-p.quit:
			return false
		}
	}
	return true
}

// postponesExpiry reports whether slow commands in this group postpone expiry instead of stopping the lease clock.
func (p *proposer) postponesExpiry() bool {
	return p.gate.Machine != nil
}

// awaitSlowCommand proposes only renewals while one is running.
func (p *proposer) awaitSlowCommand() {
	for p.postponesExpiry() && p.gate.Stalled() {
		select {
		case <-p.overdue.C:
			p.proposeRenewals()
		case <-p.finished:
		case <-time.After(renewalDelay): // the slow entry may be a tick
		case <-p.quit:
			return
		}
	}
}

// deferRepeats passes sections through the gate, and reports whether that has deferred any command.
func (p *proposer) deferRepeats(sections []entry.Section) (some bool) {
	for i := 0; i < len(sections) && p.postponesExpiry(); i++ {
		cmds, deferred := p.gate.Filter(sections[i].Cmds)
		sections[i].Cmds, some = cmds, some || deferred
	}
	return some
}

// proposeRenewals appends the waiting renewals out of turn. Such entries would hide a stall, in
// which clients wait for replies and cannot renew, so during one they do not advance the
// lease clock. They do if it is apply that stalls.
func (p *proposer) proposeRenewals() {
	p.replica.Pause.Wait()
	applying := p.postponesExpiry() && p.replica.Raft.CommitIndex() > p.replica.Applied()
	p.mu.Lock()
	kind, sections := entry.Batch, p.takeRenewals()
	if !applying && time.Since(p.progress) > fsm.LeaseTick*time.Millisecond {
		kind = entry.Start
	}
	p.mu.Unlock()
	p.propose(kind, sections, false)
}

func (p *proposer) propose(kind entry.Kind, sections []entry.Section, inTurn bool) {
	if len(sections) == 0 {
		return
	}
	e, began := entry.Entry{Kind: kind, Now: p.replica.Clock.Now(), Sections: sections}, time.Now()
	p.mu.Lock()
	if p.inFlight.Add(1) == 1 {
		p.progress = began
	}
	p.mu.Unlock()
	if inTurn {
		p.inTurn.Add(1)
	}
	f := p.replica.Raft.Apply(e.Encode(), 0)
	go func() {
		if _, renewals := NodeOf(sections[0].Origin); renewals {
			defer p.commits.begin()()
		}
		err := replica.AwaitFuture(f, p.quit)
		p.mu.Lock()
		p.delay.Answer()
		p.progress = time.Now()
		p.mu.Unlock()
		if inTurn {
			p.inTurn.Add(-1)
		}
		p.inFlight.Add(-1)
		if p.finished.Notify(); err != nil {
			p.stop()
			p.failed(p)
			return
		}
		p.replica.Stats.Record(replica.OpCommit, began)
	}()
}

// take removes the sections of the next entry from the queues.
func (p *proposer) take() []entry.Section {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.delay.Send()
	sections := p.queue.take(p.takeRenewals(), entry.BatchBytes)
	if len(p.queue)+len(p.renewals) > 0 {
		p.queued.Notify()
	}
	return sections
}

// takeRenewals removes the renewals for one entry. p.mu is held.
func (p *proposer) takeRenewals() []entry.Section {
	if len(p.renewals) == 0 {
		return nil
	}
	sections := p.renewals.take(nil, renewalBytes)
	if len(p.renewals) > 0 {
		p.overdue.Reset(p.renewalDelay())
	} else {
		p.overdue.Stop()
	}
	return sections
}

// sectionQueue holds sections in the order in which they arrived.
type sectionQueue []entry.Section

// take moves about so many bytes from the front of the queue to out, and joins adjacent sections.
func (q *sectionQueue) take(out []entry.Section, bytes int) []entry.Section {
	queue := *q
	for count := entry.BatchCommands; len(queue) > 0 && bytes > 0 && count > 0; {
		part := queue[0].Cut(bytes, count)
		bytes -= part.Size()
		count -= len(part.Cmds)
		if last := len(out) - 1; last >= 0 && out[last].Precedes(&part) {
			out[last].Cmds = append(out[last].Cmds, part.Cmds...)
			out[last].Acked = max(out[last].Acked, part.Acked)
		} else {
			out = append(out, part)
		}
		if len(queue[0].Cmds) > 0 {
			break
		}
		queue[0] = entry.Section{}
		queue = queue[1:]
	}
	if *q = queue; len(queue) == 0 {
		*q = nil
	}
	return out
}
