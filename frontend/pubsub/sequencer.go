package pubsub

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"coordd/commands"
)

// sequencer keeps the messages of a connection in order across groups. At a commands.Ordered,
// a part stops handing out until the other parts have handed out the predecessors. Its whole
// queue waits, so that each channel keeps the order of the log.
//
// Waits for log indexes cannot form a cycle, because each names an entry that was committed
// earlier. Waits for the steps of transactions can; see overtake.go.
type sequencer struct {
	part *part

	received  atomic.Uint64             // log index of the last entry whose effects are queued
	current   atomic.Uint64             // log index of the item that is being handed out
	blockedOn atomic.Pointer[sequencer] // nil unless it waits
	reading   atomic.Bool               // a read index is in flight
	covered   atomic.Uint64             // place.barriers when the last successful one began

	// Used only by the goroutine that hands out.
	step *barrier // whose items are next in the queue, or nil
	late bool     // the last wait gave up

	mu           sync.Mutex           // guards the fields below
	steps, older map[string]lastSteps // by sender
}

type lastSteps struct {
	queued, handedOut uint64
	waitingFrom       uint64 // no lower step is in the queue
}

// maxSenders bounds each of a sequencer's two generations of steps.
const maxSenders = 1 << 14

// barrier is a commands.Ordered in a queue.
type barrier struct {
	commands.Ordered
	number    uint64 // of place.barriers
	handedOut bool   // it is a step that has overtaken the items before it
}

// stepEnd follows the items of a step.
type stepEnd struct{}

// enqueue queues an effect. Steps are recorded even without subscribers, since one may come
// before the successor does.
func (s *sequencer) enqueue(o commands.Ordered) {
	const predecessorBytes = 24
	p := s.part
	if o.Step == 0 && o.After == nil {
		p.queue.add(stepEnd{}, 0)
		return
	}
	if !slices.ContainsFunc(p.place.parts(), (*part).wanted) {
		o.After = nil
	}
	if o.Step != 0 {
		s.note(o.Sender, lastSteps{queued: o.Step})
	}
	if o.Step != 0 || o.After != nil {
		p.queue.add(&barrier{Ordered: o, number: p.place.barriers.Add(1)}, len(o.Sender)+predecessorBytes*len(o.After))
	}
}

// await returns when the predecessors of a barrier have been handed out. It gives up half a
// request timeout after the barrier arrived, so that delays do not add up, and a slot move that
// waits for this part does not time out. It gives up sooner if a full queue stops the group's apply.
func (s *sequencer) await(b *barrier, arrived time.Time, position int) {
	p := s.part
	if b.Step != 0 {
		s.step = b
	}
	if !p.replay.ended { // the transaction's other parts may be in snapshots
		b.After = slices.DeleteFunc(slices.Clone(b.After), func(before commands.Predecessor) bool { return before.Step != 0 && !before.Done })
	}
	if b.handedOut || s.missing(b) == nil {
		return
	}
	p.queue.pause(true)
	defer p.queue.pause(false)
	defer s.blockedOn.Store(nil)
	for limit := p.hub.cfg.RequestTimeout / 2; p.ctx.Err() == nil; {
		progress := p.place.progress.Next()
		other, waited := s.missing(b), time.Since(arrived)
		switch {
		case other == nil:
			s.late = false
			return
		case waited >= limit, waited >= queueAge && p.queue.full():
			s.giveUp(other)
			return
		case s.blockedOn.Swap(other) != other:
			p.place.progress.Notify() // the others may now be able to continue, or be in a cycle
		case s.deadlocked():
			s.overtake(p.queue.from(position))
		}
		select {
		case <-progress:
		case <-time.After(min(queueAge, limit-waited)):
		case <-p.ctx.Done():
		}
	}
}

func (s *sequencer) giveUp(other *sequencer) {
	if !s.late {
		s.part.hub.cfg.Logger.Info("delivering messages ahead of a lagging group", "group", s.part.group+1, "lagging", other.part.group+1)
	}
	s.late = true
}

// missing returns the sequencer of a predecessor that has not been handed out, or nil.
func (s *sequencer) missing(b *barrier) (first *sequencer) {
	for _, before := range b.After { // all of them, so that their read indexes run in parallel
		if other := &s.part.place.part(before.Group).order; !other.passed(b, before) && first == nil {
			first = other
		}
	}
	return first
}

// passed reports whether a predecessor in this group has been handed out.
func (s *sequencer) passed(b *barrier, before commands.Predecessor) bool {
	if before.Step != 0 {
		covered := s.covered.Load() >= b.number
		s.mu.Lock()
		last := s.last(b.Sender)
		s.mu.Unlock()
		if last.queued >= before.Step || !before.Done {
			return last.handedOut >= before.Step || before.Done && last.waitingFrom > before.Step // this node missed it
		}
		if !covered {
			s.readIndex()
		}
		return covered // it was before this node started, in a gap, or long ago
	}
	queued := s.received.Load() >= before.Index || s.covered.Load() >= b.number
	if oldest, ok := s.part.queue.oldest(); ok {
		return max(oldest, s.current.Load()) > before.Index
	}
	if !queued {
		s.readIndex()
	}
	return queued
}

// readIndex fetches the group's effects in the background. A node without a replica would never
// hear of an entry that has none.
func (s *sequencer) readIndex() {
	if s.reading.Swap(true) {
		return
	}
	p := s.part
	go func() { // ends after the request timeout, or with close
		ctx, cancel := context.WithTimeout(p.ctx, p.hub.cfg.RequestTimeout)
		defer cancel()
		if barriers := p.place.barriers.Load(); p.catchUp(ctx) {
			s.covered.Store(barriers)
		}
		s.reading.Store(false)
		p.place.progress.Notify()
	}()
}

// endStep handles a stepEnd.
func (s *sequencer) endStep() {
	if s.step != nil {
		s.record(s.step)
	}
	s.step = nil
}

// skips reports whether the next items have been handed out ahead of their position.
func (s *sequencer) skips() bool { return s.step != nil && s.step.handedOut }

// record notes that a step has been handed out.
func (s *sequencer) record(b *barrier) { s.note(b.Sender, lastSteps{handedOut: b.Step}) }

func (s *sequencer) note(sender string, now lastSteps) {
	s.mu.Lock()
	defer s.mu.Unlock()
	last := s.last(sender)
	if s.steps == nil || len(s.steps) >= maxSenders {
		s.steps, s.older = map[string]lastSteps{}, s.steps
	}
	if last.queued <= last.handedOut {
		last.waitingFrom = now.queued
	}
	s.steps[sender] = lastSteps{max(last.queued, now.queued), max(last.handedOut, now.handedOut), last.waitingFrom}
}

// last requires mu.
func (s *sequencer) last(sender string) lastSteps {
	if last, ok := s.steps[sender]; ok {
		return last
	}
	return s.older[sender]
}
