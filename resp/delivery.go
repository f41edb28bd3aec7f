package resp

import "sync"

// delivery lets others wait until the messages pushed to a connection are with the kernel.
// output.mu guards it.
type delivery struct {
	sent     int64 // bytes, since the connection was opened
	lastPush int64 // what sent will be after the last message
	stuck    bool  // a write is waiting for the client
	changed  sync.Cond
}

func (d *delivery) advance(n int) {
	d.sent, d.stuck = d.sent+int64(n), false
	d.changed.Broadcast()
}

// noteStuck is called when a write has to wait for the client.
func (c *Conn) noteStuck() {
	c.out.mu.Lock()
	c.out.delivery.stuck = true
	c.out.delivery.changed.Broadcast()
	c.out.mu.Unlock()
	c.Gone()
}

// AwaitPushed returns when what has been pushed so far is sent. It does not wait for a client
// that is behind with reading.
func (c *Conn) AwaitPushed() {
	c.out.mu.Lock()
	defer c.out.mu.Unlock()
	d := &c.out.delivery
	for end := d.lastPush; d.sent < end && end-d.sent <= sendPiece && !d.stuck && !c.dead.Load(); {
		d.changed.Wait()
	}
}
