package arrival

import (
	"cmp"
	"net"
	"sync"
	"time"
)

// earliest is the timestamp of input that has none, such as the end of a stream.
const earliest = 1

// Conn is one connection's position in an Order. It is safe for concurrent use.
type Conn struct {
	order *Order
	// peek returns the timestamp of unread input, or 0 if there is none.
	peek func() int64
	// congested reports whether the send buffer is full. It is nil if that is unknown.
	congested func() bool

	mu         sync.Mutex    // guards all below
	received   int64         // timestamp of the last read; 0 if unknown
	serving    bool          // between Begin and End
	changing   int64         // arrival of the pipeline being served, if it changes subscriptions
	backlog    int64         // arrival of unread input behind that pipeline, or 0
	queued     bool          // Queued was called for that pipeline
	subscriber bool          // has changed subscriptions, so closing is a change too
	closed     bool          // only Close may release the ticket
	ticket     *ticket       // nil if nobody has to wait for this connection
	swept      chan struct{} // non-nil while a sweep waits for this connection
}

// Conn returns the position of nc, which may be wrapped in TLS. A connection that did
// not come from Listen, or nil, is ordered by the time of Begin.
func (o *Order) Conn(nc net.Conn) *Conn {
	if wrapper, ok := nc.(interface{ NetConn() net.Conn }); ok {
		nc = wrapper.NetConn()
	}
	if s, ok := nc.(interface{ position() *Conn }); ok {
		return s.position()
	}
	return &Conn{order: o, peek: func() int64 { return 0 }}
}

// Begin must be called for every pipeline. Unless kind is 0, it waits for earlier
// pipelines of the opposite kind, and later ones wait until Queued, Release or End.
func (c *Conn) Begin(kind Kind) {
	if t := c.register(kind); t != nil {
		c.order.await(t)
	}
}

// Register is Begin without the wait. The pipeline may run after Await, or if Ready reports true.
func (c *Conn) Register(kind Kind) { c.register(kind) }

// Await is the wait of Begin.
func (c *Conn) Await() {
	if t := c.current(); t != nil {
		c.order.await(t)
	}
}

// Ready reports whether Await would find no earlier pipeline. It waits for sockets to be read, but
// never for a ticket, so one goroutine may ask for several connections.
func (c *Conn) Ready() bool {
	t := c.current()
	if t == nil {
		return true
	}
	c.order.sweeper.sweep(t.arrived, c.order.maxWait)
	earlier, _ := c.order.predecessor(t)
	return earlier == nil
}

func (c *Conn) current() *ticket {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.ticket
}

func (c *Conn) register(kind Kind) *ticket {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return nil
	}
	// A read reports its last segment, so a timestamp from an earlier peek is better.
	arrived := cmp.Or(c.backlog, c.received)
	if arrived == 0 && kind != 0 {
		arrived = time.Now().UnixNano()
	}
	c.serving, c.queued, c.changing, c.backlog = true, false, 0, 0
	c.setTicket(kind, arrived)
	if kind&Changes != 0 {
		c.subscriber, c.changing = true, arrived
		c.checkBacklog()
	}
	c.finishSweep()
	return c.ticket
}

// checkBacklog looks for input behind a subscription change that is being served.
// Clients send several changes without waiting, so it is presumed to be another.
// c.mu is held.
func (c *Conn) checkBacklog() {
	if c.changing == 0 || c.backlog != 0 {
		return
	}
	if at := c.peek(); at != 0 {
		c.backlog = max(at, c.changing)
		if c.queued {
			c.setTicket(Changes, c.backlog)
		}
	}
}

// Queued reports that the pipeline's position in the log is fixed.
func (c *Conn) Queued() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.markQueued()
}

func (c *Conn) markQueued() {
	switch {
	case c.queued:
	case c.backlog != 0:
		c.setTicket(Changes, c.backlog)
	default:
		c.setTicket(0, 0)
	}
	c.queued = true
}

// Release gives up the pipeline's position before a wait of unbounded length.
func (c *Conn) Release() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.changing, c.backlog = 0, 0
	c.setTicket(0, 0)
}

// End reports that the pipeline has been served and the connection will be read again.
func (c *Conn) End() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.markQueued()
	c.serving, c.changing = false, 0
}

// Closing reports that the connection is ending. If it may have subscriptions,
// publishers wait until Close.
func (c *Conn) Closing() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.subscriber {
		// Its own pipeline may still be waiting for others, which must not wait for it.
		arrived := int64(earliest)
		if c.ticket != nil {
			arrived = c.ticket.arrived
		}
		c.setTicket(Changes, arrived)
	} else {
		c.setTicket(0, 0)
	}
	c.closed = true
	c.finishSweep()
}

// Close reports that the connection's subscriptions have been dropped.
func (c *Conn) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.order.replace(c.ticket, nil)
	c.ticket, c.closed = nil, true
	c.finishSweep()
}

// setTicket replaces the ticket. c.mu is held.
func (c *Conn) setTicket(kind Kind, arrived int64) {
	if c.closed {
		return
	}
	var next *ticket
	if kind != 0 {
		next = &ticket{conn: c, kind: kind, arrived: arrived, expires: time.Now().Add(c.order.maxWait)}
	}
	c.order.replace(c.ticket, next)
	c.ticket = next
}

// congestionCheck is how long a wait lasts before its first check for a full send buffer.
const congestionCheck = 2 * time.Millisecond

// await waits for the connection's goroutine to close done. It returns false after limit,
// or once that goroutine may be stuck writing to a client that does not read.
func (c *Conn) await(done <-chan struct{}, limit time.Duration) bool {
	deadline := time.Now().Add(limit)
	for pause := congestionCheck; limit > 0; pause, limit = 2*pause, time.Until(deadline) {
		select {
		case <-done:
			return true
		case <-time.After(min(pause, limit)):
		}
		if c.congested != nil && c.congested() {
			break
		}
	}
	return false
}

// finishSweep lets a waiting sweep continue. c.mu is held.
func (c *Conn) finishSweep() {
	if c.swept != nil {
		close(c.swept)
		c.swept = nil
	}
}
