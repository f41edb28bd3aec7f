package load

import (
	"errors"
	"math/rand/v2"
	"os"
	"time"

	"coordd/internal/testing/testrig/cluster"
	"coordd/internal/wait"
	"coordd/resp"
)

const (
	redialAfter = 100 * time.Millisecond
	maxPaceLag  = time.Second // a client that is further behind its pace skips steps
)

// StartEmpty begins a workload without clients. It is halted when the test ends.
func StartEmpty(t cluster.T, seed uint64, addrs ...string) *Workload {
	w := New(t, seed, []Kind{}, addrs...)
	w.PerNode = 0
	w.Begin()
	t.Cleanup(w.Halt)
	return w
}

// repeat calls step on a new goroutine until the workload is halted, and then calls done.
func (w *Workload) repeat(step, done func()) {
	w.wg.Go(func() {
		defer done()
		for !wait.IsClosed(w.stop) {
			step()
		}
	})
}

// A Client sends commands of its caller's choice to one node, and connects when it needs to. It keeps
// no history, so it can run for hours; a Meter counts its errors. It belongs to one goroutine.
type Client struct {
	Name string
	Rand *rand.Rand

	worker *worker
	meter  *Meter
	due    time.Time // see Pace
}

// NewClient returns a client of a node, counted from 0.
func (w *Workload) NewClient(node int, name string, meter *Meter) *Client {
	worker := w.recruit(node, 0)
	return &Client{Name: name, Rand: worker.rand, worker: worker, meter: meter}
}

// Repeat calls step on a new goroutine until the workload is halted, and then disconnects.
func (c *Client) Repeat(step func()) { c.worker.Workload.repeat(step, c.Disconnect) }

// Sleep waits for d, or until the workload is halted.
func (c *Client) Sleep(d time.Duration) {
	select {
	case <-c.worker.stop:
	case <-time.After(d):
	}
}

// Pace sleeps so that its calls return once in each interval. With 0 it returns at once.
func (c *Client) Pace(interval time.Duration) {
	if interval == 0 {
		return
	}
	c.due = c.due.Add(interval)
	if time.Since(c.due) > maxPaceLag {
		c.due = time.Now().Add(time.Duration(c.Rand.Int64N(int64(interval)))) // spreads the clients
	}
	c.Sleep(time.Until(c.due))
}

// Do sends a command and records its latency. The reply is null if the connection fails.
func (c *Client) Do(args ...string) resp.Reply {
	began := time.Now()
	reply := c.DoUntimed(args...)
	c.meter.addLatency(time.Since(began))
	return reply
}

// DoUntimed is Do for a command whose latency says nothing about the server, such as one that blocks.
func (c *Client) DoUntimed(args ...string) resp.Reply {
	if !c.Connected() {
		conn, err := c.worker.Dial(c.worker.addrs[c.worker.home])
		if err != nil {
			c.connectionFailed("connect", err)
			return resp.Null
		}
		c.worker.conn = conn
	}
	reply, err := c.worker.conn.Do(args...)
	c.meter.Commands.Add(1)
	if err != nil {
		c.connectionFailed(args[0], err)
		return resp.Null
	}
	if reply.IsError() {
		c.meter.addError(c.Name, args[0], reply.Str)
	}
	return reply
}

// Send sends a command without reading its reply.
func (c *Client) Send(args ...string) { c.Write(cluster.AppendCommand(nil, args...)) }

// Write sends raw bytes, on a connection that the server has accepted.
func (c *Client) Write(raw []byte) {
	if !c.Connected() {
		c.DoUntimed("PING")
	}
	if !c.Connected() {
		return
	}
	if err := c.worker.conn.Write(raw); err != nil {
		c.connectionFailed("write", err)
	}
}

// Listen counts the messages that arrive within d, and then disconnects.
func (c *Client) Listen(d time.Duration) (messages int64) {
	defer c.Disconnect()
	until := time.Now().Add(d)
	for c.Connected() && time.Now().Before(until) && !wait.IsClosed(c.worker.stop) {
		c.worker.conn.Timeout = max(time.Until(until), time.Millisecond)
		if _, err := c.worker.conn.Receive(); err != nil {
			if !errors.Is(err, os.ErrDeadlineExceeded) {
				c.connectionFailed("listen", err)
			}
			break
		}
		messages++
	}
	return messages
}

// Connected reports whether the client has a connection.
func (c *Client) Connected() bool { return c.worker.conn != nil }

// Disconnect closes the connection, if there is one.
func (c *Client) Disconnect() { c.worker.leave() }

func (c *Client) connectionFailed(action string, err error) {
	c.meter.addError(c.Name, action, err.Error())
	c.Disconnect()
	c.Sleep(redialAfter)
}
