package resp

import "time"

// run is the connection's goroutine. It returns when the session is closed.
func (c *Conn) run() {
	var why error
	defer func() {
		if v := recover(); v != nil {
			c.panicked(v)
		}
		c.finish(why)
	}()
	c.open()
	for {
		if why = c.guard.next(); why != nil {
			return
		}
		c.serve(c.guard.take())
	}
}

// open makes the session.
func (c *Conn) open() {
	c.session = c.server.handler.Open(c)
	if !c.authenticated.Load() {
		c.server.strangers.add(c)
	}
	c.server.strangers.unopened.Add(-1)
}

// serve hands a pipeline to the session and sends the replies.
func (c *Conn) serve(p *pipeline) {
	if c.over() {
		return
	}
	c.active.Store(time.Now().UnixMilli())
	c.watch.setServing(true)
	served := len(p.cmds)
	c.session.Serve(p.cmds)
	c.watch.setServed()
	c.server.recycle(p)
	// An error has ended the connection, which is seen at the next read.
	_ = c.Flush()
	c.watch.setServing(false)
	if c.closing.Load() {
		_ = c.Flush() // which ends it, now that nothing is served
	}
	c.countStranger(served)
}
