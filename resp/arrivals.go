package resp

import "time"

const (
	// Input is divided into parts that arrived together. A part spans at least arrivalGrain, and then ends at a
	// pause, so that it splits no burst of commands. Without one it ends after maxPartFactor times Server.ReadAheadAfter.
	arrivalGrain  = 20 * time.Millisecond
	arrivalPause  = 2 * time.Millisecond
	maxPartFactor = 4
	// longPauseFactor gives the time between the starts of two parts from which the client has paused for long.
	longPauseFactor = 2 * maxPartFactor

	// Behind a slow pipeline one buffer is read at first, and up to maxTimedInput from laterReadFactor times
	// Server.ReadAheadAfter on. So a stall hardly suspends backpressure.
	maxTimedInput   = 8 << 20
	laterReadFactor = 8
)

// arrivals records when the input that was read ahead has arrived.
//
// Input that waits in the socket when reading begins has been there for an unknown time. So the clock of
// these records stands still while nobody reads, and they may be early, but are never late.
type arrivals struct {
	parts []arrival // oldest first
	last  time.Time // of the latest input, or of the pipeline that is being served
	lag   time.Duration
}

type arrival struct {
	size int
	at   time.Time
}

// begin is called for each pipeline.
func (a *arrivals) begin(now time.Time) { a.last, a.lag = now, 0 }

// resume is called when reading ahead starts.
func (a *arrivals) resume() { a.lag = time.Since(a.last) }

func (a *arrivals) add(size int, maxPart time.Duration) {
	if size == 0 {
		return
	}
	now := time.Now().Add(-a.lag)
	paused := now.Sub(a.last) >= arrivalPause
	a.last = now
	if n := len(a.parts); n > 0 {
		open := &a.parts[n-1]
		if age := now.Sub(open.at); age < arrivalGrain || !paused && age < maxPart {
			open.size += size
			return
		}
	}
	a.parts = append(a.parts, arrival{size, now})
}

// remove forgets the oldest bytes, and returns when the last of them arrived.
func (a *arrivals) remove(size int) (at time.Time) {
	for size > 0 {
		first := &a.parts[0]
		n := min(size, first.size)
		at = first.at
		size -= n
		first.size -= n
		if first.size == 0 {
			a.parts = a.parts[1:]
		}
	}
	if len(a.parts) == 0 {
		a.parts = nil
	}
	return at
}

// watchSlowPipelines has readBehindSlowPipelines run soon, unless it is due already.
func (s *Server) watchSlowPipelines() {
	if s.ReadAheadAfter > 0 && !s.slowCheckDue.Load() && !s.slowCheckDue.Swap(true) {
		time.AfterFunc(s.ReadAheadAfter, s.readBehindSlowPipelines)
	}
}

// readBehindSlowPipelines looks at all connections, which costs less than a timer for each pipeline.
func (s *Server) readBehindSlowPipelines() {
	s.slowCheckDue.Store(false)
	now := time.Now()
	for key := range s.conns.Range {
		c := key.(*Conn)
		if !c.watch.wantsLessThan(maxTimedInput) {
			continue
		}
		s.watchSlowPipelines()
		switch age := now.Sub(c.LastActive()); {
		case age >= laterReadFactor*s.ReadAheadAfter:
			c.readBehind(maxTimedInput)
		case age >= s.ReadAheadAfter:
			c.readBehind(readSize)
		}
	}
}
