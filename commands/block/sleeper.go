package block

import (
	"context"
	"time"

	"coordd/commands"
)

// sleeper is a client that waits, as its own node sees it.
type sleeper struct {
	alarm   <-chan time.Time // nil: never
	timer   *time.Timer
	unblock chan cause // capacity 1: CLIENT UNBLOCK, or a change of rules
	closed  <-chan struct{}
	dropped <-chan struct{}
	client  *commands.Client

	spec    *commands.Spec // what it waits with
	args    []string
	leaseDo []string // the LEASE DO around args, or nil
	db      int
	refusal string // written before forbidden is sent

	try   tryFunc // may be nil
	again func()  // see session.Waiters; may be nil

	awake  chan struct{} // closed when the client is no longer blocked
	served bool          // written before awake is closed
}

// cause is why a client no longer sleeps.
type cause int

const (
	answered cause = iota
	timedOut
	unblocked
	unblockedWithError
	forbidden
	left // the client, or the node
)

// fallAsleep shows a client as waiting. limit counts from began; 0 is for ever.
func (b *Blocker) fallAsleep(c *commands.Client, spec *commands.Spec, signed []string, limit time.Duration, began time.Time) *sleeper {
	s := &sleeper{unblock: make(chan cause, 1), awake: make(chan struct{}), closed: b.closed, dropped: b.dropped, client: c, spec: spec, db: c.State().DB}
	request := commands.DecodeRequest(signed)
	if s.args = request.Leased; request.Lease != "" {
		s.leaseDo = request.Command
	}
	if limit > 0 {
		s.setAlarm(limit - time.Since(began))
	}
	b.mu.Lock()
	b.sleeping[c.ID()] = s
	b.mu.Unlock()
	c.Change(func(state *commands.ClientState) { state.Blocked = true })
	b.Reconsider(c) // the rules may have changed since it was let in
	b.checkAdmission(s)
	return s
}

func (s *sleeper) setAlarm(after time.Duration) {
	s.timer = time.NewTimer(after)
	s.alarm = s.timer.C
}

func (b *Blocker) wakeUp(c *commands.Client, s *sleeper) {
	if s.timer != nil {
		s.timer.Stop()
	}
	c.Change(func(state *commands.ClientState) { state.Blocked = false })
	b.mu.Lock()
	delete(b.sleeping, c.ID())
	b.mu.Unlock()
	close(s.awake)
}

// sleep waits until there is news, or for another end of waiting.
func (s *sleeper) sleep(news <-chan struct{}, gone func() <-chan struct{}) cause {
	select {
	case <-news:
		return answered
	case why := <-s.unblock:
		return why
	default: // to ask for gone costs a goroutine
	}
	select {
	case <-news:
		return answered
	case <-s.alarm:
		return timedOut
	case why := <-s.unblock:
		return why
	case <-gone():
		return left
	case <-s.closed:
		return left
	case <-s.dropped:
		s.client.Kill()
		return left
	}
}

// interrupted is sleep without waiting. It returns answered if nothing has ended the wait.
func (s *sleeper) interrupted(gone func() <-chan struct{}) cause {
	select {
	case <-s.closed:
		return left
	case <-s.dropped:
		s.client.Kill()
		return left
	case <-gone():
		return left
	case why := <-s.unblock:
		return why
	default:
	}
	select {
	case <-s.alarm:
		return timedOut
	default:
		return answered
	}
}

// Blocked counts the clients of this node that wait.
func (b *Blocker) Blocked() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.sleeping)
}

// Unblock ends the waiting of a client as if its time were over, or with an
// error, and tells whether it was waiting. It returns once the log has removed the
// client, so that a later push is not popped for it, or after the request timeout.
func (b *Blocker) Unblock(client uint64, withError bool) bool {
	why := unblocked
	if withError {
		why = unblockedWithError
	}
	b.mu.Lock()
	s := b.sleeping[client]
	waiting := s != nil && s.end(why)
	b.mu.Unlock()
	if !waiting {
		return false
	}
	select {
	case <-s.awake:
		return !s.served
	case <-time.After(b.node.RequestTimeout):
		return true
	}
}

// Reconsider ends the waiting of a client that may not do any more what it waits
// with, and returns why.
func (b *Blocker) Reconsider(c *commands.Client) (why commands.Denial, denied bool) {
	judge := c.Judge()
	if judge == nil {
		return why, false
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	s := b.sleeping[c.ID()]
	if s == nil {
		return why, false
	}
	spec, args := s.spec, s.args
	if s.leaseDo != nil {
		args = s.leaseDo
		spec, _ = b.table().Resolve(args)
	}
	why, ok := judge.Judge(spec, args)
	if ok || len(s.unblock) > 0 {
		return why, false
	}
	s.refusal = why.Error(judge.Name())
	return why, s.end(forbidden)
}

// AwaitDenied returns once the clients that Reconsider has denied can no longer be served, or
// when ctx ends.
func (b *Blocker) AwaitDenied(ctx context.Context) {
	var denied []*sleeper
	b.mu.Lock()
	for _, s := range b.sleeping {
		if s.refusal != "" {
			denied = append(denied, s)
		}
	}
	b.mu.Unlock()
	for _, s := range denied {
		select {
		case <-s.awake:
		case <-ctx.Done():
		}
	}
}

// end has the client wake up, unless somebody was quicker. The Blocker's mu is held.
func (s *sleeper) end(why cause) bool {
	select {
	case s.unblock <- why:
		return true
	default:
		return false
	}
}
