package core

import (
	"sync"

	"coordd/resp"
)

// pushes orders a client's out-of-band messages. A message or invalidation caused by
// one of its own commands is sent after the reply to that command.
type pushes struct {
	mu       sync.Mutex // guards all below; held while pushing, which keeps the order
	holding  bool
	held     []heldPush
	answered uint64 // the last command that nothing is held for any more
}

// heldPush is to follow the reply to a command, and all replies before it.
type heldPush struct {
	behind uint64
	bytes  []byte
}

// Push sends an out-of-band message without blocking.
func (c *Client) Push(r resp.Reply) { c.PushBy("", r) }

// PushBy is Push for a message caused by the command with the given author. Later
// pushes may overtake it.
func (c *Client) PushBy(author string, r resp.Reply) {
	c.pushBehind(c.Wrote(author), r.Append(nil, c.Proto()), false)
}

// PushInOrder is PushBy for an already encoded message that must stay in order with
// other pushes. The caller must not change p afterwards.
func (c *Client) PushInOrder(author string, p []byte) { c.pushBehind(c.Wrote(author), p, true) }

// AwaitPushed returns when the messages that are not held back have been sent, unless the client
// is behind with reading.
func (c *Client) AwaitPushed() {
	if c.awaitPushed != nil {
		c.awaitPushed()
	}
}

func (c *Client) pushBehind(number uint64, p []byte, inOrder bool) {
	c.pushes.mu.Lock()
	defer c.pushes.mu.Unlock()
	early := number > c.pushes.answered
	c.pushes.holding = c.pushes.holding || early && inOrder
	switch {
	case c.push == nil:
	case early || c.pushes.holding:
		c.pushes.hold(number, p)
	default:
		c.push(p)
	}
}

func (h *pushes) hold(behind uint64, p []byte) {
	if n := len(h.held); n > 0 && h.held[n-1].behind >= behind {
		h.held[n-1].bytes = append(h.held[n-1].bytes, p...)
		return
	}
	h.held = append(h.held, heldPush{behind, append([]byte(nil), p...)})
}

// Hold keeps back what is pushed from now on until the session has written the reply
// in progress: a message must not overtake the reply to SUBSCRIBE.
func (c *Client) Hold() {
	c.pushes.mu.Lock()
	defer c.pushes.mu.Unlock()
	c.pushes.holding = true
}

// Follow appends the pushes held for commands up to a number. The session calls it
// after writing their replies.
func (c *Client) Follow(out []byte, number uint64) []byte {
	c.pushes.mu.Lock()
	defer c.pushes.mu.Unlock()
	c.pushes.answered = number
	for len(c.pushes.held) > 0 && c.pushes.held[0].behind <= number {
		out = append(out, c.pushes.held[0].bytes...)
		c.pushes.held = c.pushes.held[1:]
	}
	return out
}

// Release stops holding pushes. The session calls it after flushing its replies.
func (c *Client) Release() {
	c.pushes.mu.Lock()
	defer c.pushes.mu.Unlock()
	for _, h := range c.pushes.held {
		c.push(h.bytes)
	}
	c.pushes.holding, c.pushes.held = false, nil
}
