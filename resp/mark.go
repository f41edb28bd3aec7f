package resp

import "time"

const (
	// markPoll is the interval at which MarkInput looks at what was read ahead. It counts intervals rather
	// than time, which allows for a process that is stalled.
	markPoll = 2 * time.Millisecond
	// markPolls are enough to empty a socket.
	markPolls = 5
	// A client that has sent markBurst bytes may have filled the TCP window. It then gets burstPolls to go on.
	markBurst  = 32 << 10
	burstPolls = 100
	// These bound the mark of a client that never stops sending.
	maxMarkTime  = time.Second
	maxMarkBytes = 32 << 20
)

// inputMark is a position in a connection's input. It belongs to the connection's owner.
type inputMark struct {
	covers bool // the guard's latest input precedes it
	ahead  int  // bytes before it that were read ahead, and that the guard has yet to collect
	// extension is 0 unless there was no memory to read ahead to the end of the input. The mark then
	// moves on, by at most this many bytes, once the guard has reached it.
	extension int
	extended  bool // it has moved on, over input that has waited in the socket

	arrivals Arrivals
}

// MarkInput marks all commands that have arrived, including the rest of a pipeline that the client is
// still sending, up to 32 MB. That takes 10 ms, or up to a second for a long pipeline. It may only be
// called during Session.Serve, by the same goroutine.
func (c *Conn) MarkInput() { c.markUpTo(c.watch.aheadSize() + maxMarkBytes) }

// InputMarked reports whether MarkInput has marked the commands that are being served. It may only be
// called by the goroutine that serves them.
func (c *Conn) InputMarked() bool { return c.guard.mark.covers }

// Arrivals are the times at which marked input has come. They are early by up to twice Server.ReadAheadAfter,
// and by more for input that backpressure has kept waiting.
type Arrivals struct {
	Served      time.Time // the commands that are being served
	BeforePause time.Time // the last input before the client first paused for long, or else Last
	Last        time.Time
}

// MarkedArrivals may only be called like InputMarked.
func (c *Conn) MarkedArrivals() Arrivals { return c.guard.mark.arrivals }

func (c *Conn) markUpTo(limit int) {
	began, counted := time.Now(), c.watch.aheadSize()
	c.Gone() // reads ahead
	size, reading, ended := c.watch.progress()
	for poll, last := 0, markPolls; reading && size < limit && poll < last; poll++ {
		time.Sleep(markPoll)
		size, reading, ended = c.watch.progress()
		if size-counted >= markBurst {
			counted = size
			last = poll + burstPolls
		}
		if poll >= markPolls && time.Since(began) >= maxMarkTime {
			break
		}
	}
	arrivals := c.guard.mark.arrivals
	arrivals.BeforePause, arrivals.Last = c.watch.lastArrivals(c.LastActive(), longPauseFactor*c.server.ReadAheadAfter)
	c.guard.mark = inputMark{covers: true, ahead: size, arrivals: arrivals}
	if !reading && !ended {
		c.guard.mark.extension = max(0, limit-size)
	}
}

// extendMark precedes Session.Serve, whose replies could make the client send more.
func (c *Conn) extendMark() {
	if m := c.guard.mark; m.extension > 0 && m.ahead == 0 {
		c.markUpTo(m.extension)
		c.guard.mark.extended, c.guard.mark.arrivals = true, m.arrivals
	}
}

// advance follows a read of n bytes, and takes the time at which they arrived.
func (m *inputMark) advance(n int, arrived time.Time) {
	if m.ahead > 0 && !m.extended {
		m.arrivals.Served = arrived
	}
	m.covers = m.ahead > 0 || m.extension > 0
	m.ahead = max(0, m.ahead-n)
}
