package resp

import "time"

const (
	// arrivalGrain is the time within which input counts as having arrived together.
	arrivalGrain = 20 * time.Millisecond
	// fullReadFactor gives, as a multiple of Server.ReadAheadAfter, the age from which all input behind a
	// pipeline is read. Until then it is one buffer, so that a short stall does not suspend backpressure.
	fullReadFactor = 8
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

func (a *arrivals) add(size int) {
	if size == 0 {
		return
	}
	a.last = time.Now().Add(-a.lag)
	if n := len(a.parts); n > 0 && a.last.Sub(a.parts[n-1].at) < arrivalGrain {
		a.parts[n-1].size += size
	} else {
		a.parts = append(a.parts, arrival{size, a.last})
	}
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
		if !c.watch.mayReadMore() {
			continue
		}
		s.watchSlowPipelines()
		switch age := now.Sub(c.LastActive()); {
		case age >= fullReadFactor*s.ReadAheadAfter:
			c.readBehind(allInput)
		case age >= s.ReadAheadAfter:
			c.readBehind(someInput)
		}
	}
}
