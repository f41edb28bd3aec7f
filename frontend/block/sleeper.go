package block

import (
	"context"
	"time"

	"coordd/commands"
	"coordd/commands/core"
)

// sleeper is a blocked client, with everything besides a result that can end its wait.
type sleeper struct {
	b       *Blocker
	client  *core.Client
	gone    func() <-chan struct{}
	timeout <-chan time.Time // nil without one
	unblock chan cause       // capacity 1: CLIENT UNBLOCK, or a change of ACL rules
	ended   cause            // belongs to the client's goroutine

	spec    *core.Spec
	args    []string
	leaseDo []string // the LEASE DO around args, or nil
	db      int
	refusal string // written before forbidden is sent

	awake  chan struct{} // closed when the client is no longer blocked
	served bool          // written before awake is closed
}

// cause is why a wait ends without a result.
type cause int

const (
	notEnded cause = iota
	timedOut
	unblocked
	unblockedWithError
	forbidden
	left // the client has disconnected, or the node is stopping
)

// addSleeper shows a client as blocked.
func (b *Blocker) addSleeper(r *Request, deadline time.Time) *sleeper {
	c, request := r.Client, commands.DecodeRequest(r.Args)
	s := &sleeper{
		b: b, client: c, gone: r.Gone, spec: r.Spec, args: request.Leased, db: r.DB,
		unblock: make(chan cause, 1), awake: make(chan struct{}),
	}
	if request.Lease != "" {
		s.leaseDo = request.Command
	}
	if !deadline.IsZero() {
		s.timeout = time.After(time.Until(deadline))
	}
	b.mu.Lock()
	b.sleeping[c.ID()] = s
	b.mu.Unlock()
	c.Change(func(state *core.ClientState) { state.Blocked = true })
	b.Reconsider(c) // the rules may have changed since its admission
	return s
}

func (b *Blocker) removeSleeper(s *sleeper, served bool) {
	s.client.Change(func(state *core.ClientState) { state.Blocked = false })
	b.mu.Lock()
	delete(b.sleeping, s.client.ID())
	b.mu.Unlock()
	s.served = served
	close(s.awake)
}

// sleep returns when changed is ready, or the wait has ended.
func (s *sleeper) sleep(changed <-chan struct{}) {
	if s.ended == notEnded {
		s.ended = s.await(changed, s.timeout)
	}
}

// await returns the first cause that occurs, or notEnded if changed is ready before.
func (s *sleeper) await(changed <-chan struct{}, timeout <-chan time.Time) cause {
	select {
	case <-changed:
		return notEnded
	default: // calling gone costs a goroutine
	}
	select {
	case <-changed:
		return notEnded
	case <-timeout:
		return timedOut
	case why := <-s.unblock:
		return why
	case <-s.gone():
		return left
	case <-s.b.closed:
		return left
	}
}

// poll ends the wait if a cause has occurred, which sleep misses while the keys change all the time.
func (s *sleeper) poll() {
	select {
	case <-s.timeout:
		s.end(timedOut)
	default:
	}
	select {
	case why := <-s.unblock:
		s.end(why)
	case <-s.gone():
		s.end(left)
	case <-s.b.closed:
		s.end(left)
	default:
	}
}

// end records a cause. Any other replaces a timeout, and left replaces all.
func (s *sleeper) end(why cause) {
	if s.mayServe() || why == left {
		s.ended = why
	}
}

// mayServe reports whether the command may still run. After its timeout it gets a last attempt.
func (s *sleeper) mayServe() bool { return s.ended == notEnded || s.ended == timedOut }

// Blocked counts the clients of this node that wait.
func (b *Blocker) Blocked() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.sleeping)
}

// Unblock ends the wait of a client as a timeout would, or with an
// error, and reports whether it was blocked. It returns once the log has removed the
// client, so that a later push is not popped for it, or after the request timeout.
func (b *Blocker) Unblock(client uint64, withError bool) bool {
	why := unblocked
	if withError {
		why = unblockedWithError
	}
	b.mu.Lock()
	s := b.sleeping[client]
	waiting := s != nil && s.interrupt(why)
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

// Reconsider ends the wait of a client whose ACL rules no longer allow its command, and returns why.
func (b *Blocker) Reconsider(c *core.Client) (why core.Denial, denied bool) {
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
	return why, s.interrupt(forbidden)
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

// interrupt ends the wait from another goroutine, and reports whether it was the first to. Blocker.mu is held.
func (s *sleeper) interrupt(why cause) bool {
	select {
	case s.unblock <- why:
		return true
	default:
		return false
	}
}
