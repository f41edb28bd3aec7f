package resp

import (
	"io"
	"math"
	"sync"
	"time"
)

// watch reads a connection while Serve keeps its goroutine, for only reading
// tells that the peer has gone. It also does while replies wait for a client that
// does not take them: many send a whole pipeline before they read the first answer,
// and would wait for ever if the server did, too. What is read is never lost: the
// guard collects it before it reads on.
type watch struct {
	mu      sync.Mutex // guards all below
	serving bool       // Session.Serve is running
	served  bool       // it has returned, and Gone has not been called since
	wanted  int        // bytes to read behind it
	reading bool       // a goroutine reads ahead; nobody else may read
	ahead   []byte     // what it has read
	err     error      // why it has ended
	news    sync.Cond  // of the last three; its lock is mu

	arrivals arrivals // of ahead
}

// Gone returns a channel that is closed when the connection has ended: the
// peer has gone away or closed its sending side, or Kill or End was called.
// While Serve runs, the first call starts a goroutine that reads ahead, so a Session
// had better ask only when it has waited for a while; it costs nothing
// otherwise. Safe from any goroutine.
func (c *Conn) Gone() <-chan struct{} {
	c.watch.mu.Lock()
	c.watch.served = false // a stalled flush needs reading ahead to continue
	c.watch.mu.Unlock()
	c.readBehind(math.MaxInt)
	return c.gone
}

// readBehind starts to read ahead up to so many bytes, if a pipeline is being served.
func (c *Conn) readBehind(wanted int) {
	w, most := &c.watch, c.maxAhead()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.wanted = max(w.wanted, wanted)
	if !w.reading && w.wantsMore(most) {
		w.reading = true
		w.arrivals.resume()
		// A deadline there may be was for the client's next command. The guard sets a
		// new one; an error is the end of the connection, and reading shows it.
		_ = c.nc.SetReadDeadline(time.Time{})
		go c.readAhead()
	}
}

// wantsMore reports whether to read ahead, if so many bytes may wait. mu is held.
func (w *watch) wantsMore(most int) bool {
	return w.serving && !w.served && w.err == nil && len(w.ahead) < min(most, w.wanted)
}

// wantsLessThan reports whether a pipeline is being served, behind which fewer bytes are to be read.
func (w *watch) wantsLessThan(bytes int) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.serving && w.wanted < bytes
}

// Abandoned reports, once Gone is closed, whether a reply is no longer worth waiting for. A client that has
// closed only its sending side looks like one that has disconnected. So the end of the input counts only
// while the server has three quarters of Limits.MaxClients.
func (c *Conn) Abandoned() bool {
	c.watch.mu.Lock()
	err := c.watch.err
	c.watch.mu.Unlock()
	if err == io.EOF && !c.dead.Load() {
		most := int64(c.server.limits.Load().MaxClients)
		return c.server.stat.connections.Load() >= most-most/4
	}
	return err != nil || c.dead.Load()
}

// readAhead reads until the connection ends, Serve has ended, or it is enough.
// When Serve ends it is not interrupted: its next bytes are what the guard
// waits for anyway. Conn.finish waits for its end.
func (c *Conn) readAhead() {
	for more := true; more; {
		b, err := c.guard.src.read(c.readLimit())
		c.server.budget.ahead.Add(int64(len(b)))
		c.server.stat.bytesIn.Add(uint64(len(b)))
		if err != nil {
			c.leave()
		}
		more = c.watch.add(b, err, c.guard.src, c.maxAhead(), maxPartFactor*c.server.ReadAheadAfter)
	}
}

// add notes the outcome of a read, gives the buffer back, and tells whether to
// go on, which is as long as less than most waits. If not, the source is free for
// others.
func (w *watch) add(b []byte, err error, src source, most int, maxPart time.Duration) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.ahead = append(w.ahead, b...)
	w.arrivals.add(len(b), maxPart)
	src.release()
	w.err = err
	w.reading = w.wantsMore(most)
	w.news.Broadcast()
	return w.reading
}

// collect takes what has been read ahead, at most so many bytes, and says when it arrived. While somebody
// reads it waits for news; if there is nothing, and nobody reads, ok is false.
func (w *watch) collect(most int) (b []byte, arrived time.Time, err error, ok bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for w.reading && len(w.ahead) == 0 {
		w.news.Wait()
	}
	arrived = w.arrivals.remove(min(len(w.ahead), most))
	if len(w.ahead) > most {
		b, w.ahead = w.ahead[:most:most], w.ahead[most:]
		return b, arrived, nil, true
	}
	b, w.ahead = w.ahead, nil
	if !w.reading {
		err = w.err
	}
	return b, arrived, err, len(b) > 0 || err != nil
}

// oldestSize is how many of the bytes ahead arrived together with the first. There must be some.
func (w *watch) oldestSize() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.arrivals.parts[0].size
}

// noteEndOfInput is called when the guard has met it, for Abandoned.
func (w *watch) noteEndOfInput() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.err = io.EOF
}

// wait returns when nobody reads any more.
func (w *watch) wait() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for w.reading {
		w.news.Wait()
	}
}

// beginServing is setServing(true) for a new pipeline.
func (w *watch) beginServing(now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.serving, w.served, w.wanted = true, false, 0
	w.arrivals.begin(now)
}

// setServing notes that Serve begins or has ended.
func (w *watch) setServing(on bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.serving, w.served = on, false
}

// setServed ends reading ahead after the current read. Another read would make the
// socket look idle while its next command is buffered, and other connections could
// overtake that command.
func (w *watch) setServed() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.served = true
}

// endServing is setServing(false), and returns what quiet would.
func (w *watch) endServing() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.serving, w.served = false, false
	return w.isQuiet()
}

// quiet reports whether nothing is or was read ahead that the guard has yet to collect.
func (w *watch) quiet() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.isQuiet()
}

func (w *watch) isQuiet() bool { return !w.reading && len(w.ahead) == 0 && w.err == nil }

// aheadSize is how many bytes the guard has yet to collect.
func (w *watch) aheadSize() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.ahead)
}

// lastArrivals returns Arrivals.BeforePause and Last for a pipeline that began at some time.
func (w *watch) lastArrivals(began time.Time, pause time.Duration) (beforePause, last time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	beforePause, last = began, began
	for _, part := range w.arrivals.parts {
		if beforePause.Equal(last) && part.at.Sub(last) < pause {
			beforePause = part.at
		}
		last = part.at
	}
	return beforePause, last
}

// progress returns aheadSize, whether reading ahead goes on, and whether the input has ended.
func (w *watch) progress() (size int, reading, ended bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.ahead), w.reading, w.err != nil
}

func (w *watch) busy() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.serving
}
