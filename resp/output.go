package resp

import (
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"coordd/internal/longlock"
)

// sendPiece is how much is handed to the kernel at a time: what a slow client
// has taken of a large buffer counts as sent at once.
const sendPiece = 256 << 10

// uncounted is how many bytes of what waits count for no OutputLimit: Redis has a
// buffer of so much beside what it counts. Without it a limit that is too small would
// also end whoever comes to set it right.
const uncounted = 16 << 10

// output is what waits to be sent to one client.
type output struct {
	sending longlock.Mutex // held while writing to the network: keeps the order
	sink    sink           // used under sending

	mu      sync.Mutex  // guards all below; taken after sending
	flying  queue       // what a flush is sending
	pending queue       // what the next one will
	over    time.Time   // since when more waits than the soft limit allows; zero: it does not
	watch   *time.Timer // looks at over again

	delivery delivery

	inParts   bool  // see WriteInParts
	unwritten int   // bytes of that reply
	postponed queue // what was pushed meanwhile

	pushing    atomic.Bool // somebody is about to send what was pushed
	subscribed atomic.Bool // SetSubscriber
}

// Write appends p to the output buffer and does not wait. Safe from any
// goroutine; what one call writes stays together. After the connection has
// ended it does nothing, and a buffer that grows over the limits ends it.
func (c *Conn) Write(p []byte) {
	c.withinLimits(len(p), len(p), func() { c.server.copyTo(&c.out.pending, p) })
}

// WriteNoCopy is Write for bytes that do not change until the caller's next Flush has returned.
func (c *Conn) WriteNoCopy(p []byte) {
	c.withinLimits(len(p), len(p), func() { c.out.pending.add(&writeBuffer{b: p, shared: true}) })
}

// withinLimits calls add, with out.mu held, if n more bytes may wait, and otherwise ends the
// connection. Up to announced of them may have been counted by WriteInParts already.
func (c *Conn) withinLimits(n, announced int, add func()) {
	c.out.mu.Lock()
	c.out.unwritten = max(0, c.out.unwritten-announced)
	live := !c.dead.Load()
	fits := live && c.fits(c.out.waiting()+n)
	if fits {
		add()
	}
	if c.out.mu.Unlock(); live && !fits {
		c.overrun()
	}
}

// overrun ends the connection of a client that does not read what it gets.
func (c *Conn) overrun() {
	c.server.stat.overruns.Add(1)
	c.server.Log.Warn("connection closed: client output buffer limit exceeded", "client", c.id, "addr", c.RemoteAddr())
	c.Kill()
}

// Push is Write for what the client did not ask for. It does not wait, and p is sent soon, even while
// Serve waits for something else. The caller must never change p again: a large one is not copied, however
// many connections it is pushed to.
func (c *Conn) Push(p []byte) {
	c.withinLimits(len(p), 0, func() { c.enqueue(p, len(p) >= minShared) })
	c.server.limitBacklog()
	c.sendSoon()
}

// enqueue adds a push; out.mu is held.
func (c *Conn) enqueue(p []byte, shared bool) {
	q := &c.out.pending
	if c.out.inParts {
		q = &c.out.postponed
	}
	if shared {
		q.add(&writeBuffer{b: p, shared: true})
	} else {
		c.server.copyTo(q, p)
	}
	c.server.backlog.add(q.tail, len(p))
	if o := &c.out; !o.inParts {
		o.delivery.lastPush = o.delivery.sent + int64(o.flying.bytes+o.pending.bytes)
	}
}

func (c *Conn) sendSoon() {
	if c.out.pushing.CompareAndSwap(false, true) {
		go c.sendPushed()
	}
}

// sendPushed is Flush for Push. While the client does not read, one waits for its turn
// and no more.
func (c *Conn) sendPushed() {
	c.out.sending.Lock()
	defer c.out.sending.Unlock()
	c.out.pushing.Store(false) // what comes from here on may need another
	_ = c.flush()              // an error has ended the connection
}

// SetSubscriber says whether the connection has subscriptions, which decides
// the limits of its output.
func (c *Conn) SetSubscriber(yes bool) { c.out.subscribed.Store(yes) }

// SetListener says whether the client listens to what others do: then it may be
// silent for longer than Limits.IdleTimeout. It counts from the end of the Serve
// that is running.
func (c *Conn) SetListener(yes bool) { c.listens.Store(yes) }

// fits tells whether so many bytes may wait, and notes since when it is too
// much for long; out.mu is held.
func (c *Conn) fits(waiting int) bool {
	l := c.outputLimit()
	if waiting > c.server.limits.Load().MaxOutput || l.Hard > 0 && waiting-uncounted > l.Hard {
		return false
	}
	o := &c.out
	switch {
	case l.Soft == 0 || waiting-uncounted <= l.Soft:
		o.over = time.Time{}
	case o.over.IsZero():
		o.over = time.Now()
		if o.watch == nil {
			o.watch = time.AfterFunc(l.SoftFor, c.lookAgain)
		}
	default:
		return time.Since(o.over) < l.SoftFor
	}
	return true
}

// lookAgain ends a connection that has been over its soft limit for too long,
// though nothing further was written to it.
func (c *Conn) lookAgain() {
	c.out.mu.Lock()
	c.out.watch = nil
	fits := c.dead.Load() || c.fits(c.out.waiting())
	if fits && !c.dead.Load() && !c.out.over.IsZero() { // what waits for the dead is never sent
		c.out.watch = time.AfterFunc(max(time.Millisecond, c.outputLimit().SoftFor-time.Since(c.out.over)), c.lookAgain)
	}
	c.out.mu.Unlock()
	if !fits {
		c.overrun()
	}
}

func (c *Conn) outputLimit() OutputLimit {
	if c.out.subscribed.Load() {
		return c.server.limits.Load().PubSub
	}
	return c.server.limits.Load().Normal
}

// waiting is how many bytes have not been sent yet; mu is held.
func (o *output) waiting() int {
	return o.flying.bytes + o.pending.bytes + o.unwritten + o.postponed.bytes
}

// buffers yields what waits, oldest first; mu is held.
func (o *output) buffers(yield func(*writeBuffer) bool) {
	for _, q := range []*queue{&o.flying, &o.pending, &o.postponed} {
		for buf := q.head; buf != nil; buf = buf.next {
			if !yield(buf) {
				return
			}
		}
	}
}

// discardOutput frees the output of a connection that has ended. A flush that is still running
// disposes of its own buffers.
func (c *Conn) discardOutput() {
	c.out.mu.Lock()
	defer c.out.mu.Unlock()
	for buf := range c.out.buffers {
		c.server.backlog.remove(buf)
	}
	c.out.pending, c.out.postponed = queue{}, queue{}
	c.out.delivery.changed.Broadcast()
}

// Flush sends what has been written and waits until the kernel has taken it,
// which is as long as the client likes. Safe from any goroutine; what was
// written first is sent first. While Serve runs there is no need to call it.
// An error means that the connection has ended.
func (c *Conn) Flush() error {
	if !c.out.sending.TryLock() {
		c.Gone() // who sends may have been stuck since before Serve, when nobody was to read ahead
		c.out.sending.Lock()
	}
	defer c.out.sending.Unlock()
	return c.flush()
}

// flush does it; out.sending is held.
func (c *Conn) flush() error {
	last := c.closing.Load() // looked at first: what was written before it was set is in buf
	c.out.mu.Lock()
	c.out.flying.moveFrom(&c.out.pending)
	buf := c.out.flying.head
	c.out.mu.Unlock()
	for buf != nil {
		buf = c.send(buf)
	}
	if last && !c.watch.busy() && !c.Draining() {
		c.End(lingerMax)
	}
	if c.dead.Load() {
		return net.ErrClosed
	}
	return nil
}

// send writes the first buffer that is flying, and returns the next one.
func (c *Conn) send(buf *writeBuffer) *writeBuffer {
	for rest := buf.b; ; {
		n := len(rest)
		if n > 0 && !c.dead.Load() {
			var err error
			n, err = c.out.sink.write(rest[:min(n, sendPiece)])
			c.server.stat.bytesOut.Add(uint64(n))
			if err != nil {
				c.Kill()
			}
		}
		rest = rest[n:]
		if next := c.sent(n, len(rest) == 0); next != buf {
			return next
		}
	}
}

// flushNow sends what a socket takes without waiting, and reports whether that was all.
func (c *Conn) flushNow() bool {
	o := &c.out
	if !o.sending.TryLock() {
		return false
	}
	defer o.sending.Unlock()
	o.mu.Lock()
	defer o.mu.Unlock()
	for q := &o.pending; q.head != nil; c.server.recycleOutput(q.pop()) {
		buf := q.head
		if buf.shared {
			return false
		}
		n := o.sink.(*polledSink).writeNow(buf.b)
		c.server.stat.bytesOut.Add(uint64(n))
		o.delivery.advance(n)
		if q.bytes -= n; n < len(buf.b) {
			buf.b = slices.Delete(buf.b, 0, n)
			return false
		}
	}
	o.over = time.Time{}
	return true
}

// sent notes that n more bytes of the first flying buffer are sent, and whether that was all.
// It returns the buffer to go on with.
func (c *Conn) sent(n int, all bool) *writeBuffer {
	c.out.mu.Lock()
	defer c.out.mu.Unlock()
	if c.out.flying.bytes -= n; all {
		c.server.recycleOutput(c.out.flying.pop())
	}
	c.claim.progress.Add(1)
	c.out.delivery.advance(n)
	if l := c.outputLimit(); c.out.waiting()-uncounted <= l.Soft {
		c.out.over = time.Time{}
	}
	return c.out.flying.head
}

// OutputBuffer is how many bytes wait to be sent. Safe from any goroutine.
func (c *Conn) OutputBuffer() int {
	c.out.mu.Lock()
	defer c.out.mu.Unlock()
	return c.out.waiting()
}
