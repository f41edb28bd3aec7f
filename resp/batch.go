package resp

// BatchHandler is a Handler whose sessions can serve the pipelines of many connections
// together. On Linux the Server then reads idle, authenticated TCP connections from a few
// event loops, and wakes a connection's goroutine only for what a Batch does not take.
type BatchHandler interface {
	Handler
	// NewBatch is called once for each event loop.
	NewBatch() Batch
}

// Batch collects the pipelines that an event loop has read. Only that loop calls its
// methods, and they must not block.
type Batch interface {
	// Add offers a short pipeline in place of Session.Serve. If it returns false it must
	// have done nothing, and Serve is called. Otherwise the pipeline counts as being served,
	// and cmds stays valid, until exactly one call of Conn.Complete or Conn.Resume. That
	// call may come from any goroutine, but not before Submit.
	Add(s Session, cmds []Command) bool
	// Submit starts what was added since the last call.
	Submit()
	// Close is called last, when all connections have ended.
	Close()
}

// Complete ends a pipeline that a Batch took, and sends the replies. It does not block:
// what the socket does not take at once is left to the connection's goroutine.
func (c *Conn) Complete() {
	if c.flushNow() && c.watch.endServing() && !c.over() && c.guard.renewDeadline() {
		c.recycle(&c.pipeline)
		c.ReleaseInput()
		c.guard.socket.drained()
		c.release()
		return
	}
	c.watch.setServing(true)
	c.Resume(func() {})
}

// Resume continues a pipeline that a Batch took on the connection's own goroutine. rest
// runs there as if it were Session.Serve, so it may block. Resume does not.
func (c *Conn) Resume(rest func()) { c.poll.wake <- rest }
