package submit

import (
	"context"

	"coordd/internal/longlock"
	"coordd/internal/wait"
)

// Holder is a Log that can keep a place for commands without sending them. Commands that turn out to change nothing
// are then withdrawn, and cost no log entry. Either way all commands take effect in the order of Submit and Hold.
type Holder struct {
	log Log

	mu      longlock.Mutex // guards all below; held while held commands are sent, which keeps their order
	writes  int            // calls of Submit that have no result yet
	held    []*Held        // oldest first; empty while there are writes
	sent    int            // calls of Hold that were sent after all, and have no result yet
	drained chan struct{}  // closed while sent is 0
}

// NewHolder returns a Holder through which all of a node's commands for log must go.
func NewHolder(log Log) *Holder {
	h := &Holder{log: log, drained: make(chan struct{})}
	close(h.drained)
	return h
}

// Submit implements Log. It sends the held commands first.
func (h *Holder) Submit(ctx context.Context, cmds [][]byte, options Options) Future {
	h.mu.Lock()
	h.writes++
	h.sendHeld()
	h.mu.Unlock()
	future := h.log.Submit(ctx, cmds, options)
	return Func(func() ([][]byte, error) {
		replies, err := future.Wait()
		h.mu.Lock()
		defer h.mu.Unlock()
		h.writes--
		return replies, err
	})
}

// Hold is Submit for commands that may be withdrawn. While a write is under way they are sent at once: they would
// have to wait for its commit anyway, and can share the next one.
func (h *Holder) Hold(ctx context.Context, cmds [][]byte, options Options) *Held {
	c := &Held{holder: h, ctx: ctx, cmds: cmds, options: options, released: make(chan struct{})}
	h.mu.Lock()
	defer h.mu.Unlock()
	c.drained = h.drained
	if n := len(h.held); n > 0 {
		c.previous = h.held[n-1].released
	}
	h.held = append(h.held, c)
	if h.writes > 0 {
		h.sendHeld()
	}
	return c
}

// sendHeld sends all held commands, since each may depend on the ones before it. h.mu is held.
func (h *Holder) sendHeld() {
	for _, c := range h.held {
		if h.sent++; h.sent == 1 {
			h.drained = make(chan struct{})
		}
		c.future = h.log.Submit(c.ctx, c.cmds, c.options)
		close(c.released)
	}
	h.held = nil
}

// Held is the Future of Hold. Wait must be called unless Withdraw has succeeded.
type Held struct {
	holder  *Holder
	ctx     context.Context
	cmds    [][]byte
	options Options

	drained  <-chan struct{} // closed once the commands that were sent before have their results
	previous <-chan struct{} // released of the commands that were held before; may be nil
	released chan struct{}   // closed once these are sent or withdrawn
	future   Future          // nil until they are sent; guarded by holder.mu
}

// Withdraw drops the commands if unneeded returns true. It calls that once all that the node has sent before has a
// result. It reports false if ctx ends, or if other commands have made it necessary to send these.
func (c *Held) Withdraw(ctx context.Context, unneeded func() bool) bool {
	if !c.await(ctx, c.drained) || !unneeded() || c.previous != nil && !c.await(ctx, c.previous) {
		return false
	}
	h := c.holder
	h.mu.Lock()
	defer h.mu.Unlock()
	if c.future != nil {
		return false
	}
	h.held[0] = nil // it is c, since the earlier ones are gone
	h.held = h.held[1:]
	close(c.released)
	return true
}

// await reports whether an event has happened while the commands are held.
func (c *Held) await(ctx context.Context, event <-chan struct{}) bool {
	select {
	case <-event:
		return !wait.IsClosed(c.released)
	case <-c.released:
	case <-ctx.Done():
	}
	return false
}

// Wait implements Future. It sends the commands if they are still held.
func (c *Held) Wait() ([][]byte, error) {
	h := c.holder
	h.mu.Lock()
	if c.future == nil {
		h.sendHeld()
	}
	h.mu.Unlock()
	replies, err := c.future.Wait()
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.sent--; h.sent == 0 {
		close(h.drained)
	}
	return replies, err
}
