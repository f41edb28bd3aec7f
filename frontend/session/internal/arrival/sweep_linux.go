package arrival

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// sweeper waits until the input that has reached the node's sockets is registered.
type sweeper struct {
	horizon atomic.Int64 // input older than this is registered, in Unix nanoseconds

	mu        sync.Mutex // guards all below
	listeners []*listener
	running   chan struct{} // closed when the current sweep ends; nil if there is none
}

// sweep returns when all input older than arrived is registered or has timed out.
func (s *sweeper) sweep(arrived int64, maxWait time.Duration) {
	for range 2 { // the second sweep starts after this call
		// A horizon in the future means that the clock was set back.
		if h := s.horizon.Load(); arrived < h && h <= time.Now().UnixNano() {
			return
		}
		s.mu.Lock()
		running, listeners := s.running, s.listeners
		if running == nil {
			s.running = make(chan struct{})
		}
		s.mu.Unlock()
		if running == nil {
			s.run(listeners, maxWait)
			return
		}
		<-running
	}
}

func (s *sweeper) run(listeners []*listener, maxWait time.Duration) {
	start := time.Now()
	deadline := start.Add(maxWait)
	for _, l := range listeners {
		l.acceptor.awaitInput(true, deadline)
		for _, a := range l.activity() {
			a.reader.awaitInput(a.readable, deadline)
		}
	}
	s.horizon.Store(start.UnixNano())
	s.mu.Lock()
	defer s.mu.Unlock()
	close(s.running)
	s.running = nil
}

func (s *sweeper) add(l *listener) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.listeners = append(s.listeners, l)
}

func (s *sweeper) remove(l *listener) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.listeners = slices.DeleteFunc(slices.Clone(s.listeners), func(other *listener) bool { return other == l })
}

// maxReads is how many reads without a complete command a sweep waits for.
const maxReads = 16

// reader tracks the goroutine that reads a socket. Conn.mu guards its fields.
type reader struct {
	Conn
	parked  bool // it found no input and waits for more
	stalled bool // a sweep gave up on it, and it has not parked since
	reads   int  // since the current sweep began to wait
}

// wake is called before each attempt to take input.
func (r *reader) wake() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.parked = false
}

// read is called after input was taken.
func (r *reader) read(timestamp int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.received = timestamp
	if r.reads++; r.reads > maxReads {
		r.finishSweep()
	}
}

// park is called after an attempt found no input.
func (r *reader) park() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.parked, r.stalled = true, false
	if !r.serving { // any backlog was not a complete command
		r.backlog = 0
		r.setTicket(0, 0)
	}
	if r.swept != nil && r.peek() == 0 {
		r.finishSweep()
	}
}

// awaitInput waits until the socket's input is registered. It does not wait for a
// pipeline that is being served. readable is false if all input is known to be read.
func (r *reader) awaitInput(readable bool, deadline time.Time) {
	swept := r.beginSweep(readable)
	if swept != nil && !r.await(swept, time.Until(deadline)) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.stalled, r.swept = r.swept != nil, nil
	}
}

func (r *reader) beginSweep(readable bool) <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.serving:
		r.checkBacklog()
	case r.closed, r.stalled:
	case !r.parked || readable && r.peek() != 0:
		r.swept, r.reads = make(chan struct{}), 0
	}
	return r.swept
}
