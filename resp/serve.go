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
		c.lend()
		if why = c.guard.next(); why != nil || c.over() {
			return
		}
		c.begin()
		c.answer(c.serve)
	}
}

// open makes the session.
func (c *Conn) open() {
	c.session = c.server.handler.Open(c)
	if !c.authenticated.Load() {
		c.server.strangers.add(c)
	}
	c.server.strangers.unopened.Add(-1)
	c.ending.opened.Store(true)
}

// begin starts to serve the commands that the guard has ready.
func (c *Conn) begin() {
	c.pipeline = c.guard.take()
	now := time.Now()
	c.active.Store(now.UnixMilli())
	c.watch.beginServing(now)
	c.server.watchSlowPipelines()
}

func (c *Conn) serve() {
	if c.Draining() { // its session may be closed
		return
	}
	c.extendMark()
	if len(c.pipeline.cmds) == 0 {
		c.serveDiscarded()
	} else {
		c.session.Serve(c.pipeline.cmds)
	}
}

// answer runs what is left of serving the pipeline, and sends the replies.
func (c *Conn) answer(rest func()) {
	served := len(c.pipeline.cmds)
	rest()
	c.watch.setServed()
	c.recycle(&c.pipeline)
	c.ReleaseInput()
	// An error has ended the connection, which is seen at the next read.
	_ = c.Flush()
	c.watch.setServing(false)
	c.countStranger(served)
}
