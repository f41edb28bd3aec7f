package peer

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// Verb names a request. The values are on the wire and never change.
type Verb byte

// Respond answers one request; it must be called exactly once, from any goroutine.
type Respond func(body []byte, err error)

// Serve answers the requests of one Calls connection until it ends. handle is
// run on the reading goroutine: it must not block, but may respond later.
func ServeCalls(conn net.Conn, from Identity, handle func(from Identity, v Verb, body []byte, r Respond)) {
	f := newCallFrames(conn)
	defer f.Close()
	var unanswered atomic.Int32
	for {
		b, err := f.Receive()
		if err != nil || len(b) < 9 {
			return
		}
		id := binary.BigEndian.Uint64(b[1:9])
		unanswered.Add(1)
		handle(from, Verb(b[0]), b[9:], func(body []byte, err error) {
			status := byte(0)
			if err != nil {
				status, body = 1, []byte(err.Error())
			}
			// An error here means that the asking side is gone: nobody to tell.
			_ = f.send(func(dst []byte) []byte {
				dst = append(dst, status)
				dst = binary.BigEndian.AppendUint64(dst, id)
				return append(dst, body...)
			}, unanswered.Add(-1) > 0)
		})
	}
}

// ErrLost means that the connection ended, or time ran out, before an answer
// came: the request may or may not have been carried out.
var ErrLost = errors.New("no answer from peer")

// RemoteError is an error with which the peer has answered a call.
type RemoteError string

// Error implements error.
func (e RemoteError) Error() string { return string(e) }

// Addressee is the node that a question is for, and where it should be.
type Addressee struct {
	Addr string
	Node string // empty: whoever is found there
}

// Caller asks other nodes. It keeps one connection to each addressee that it was
// asked to call, made when needed. Safe for many goroutines.
type Caller struct {
	link *Link
	self func() Identity

	mu    sync.Mutex // guards lines, closed
	lines map[Addressee]*line
	shut  bool
}

// NewCaller makes a Caller that presents itself as self() says at each dial.
func NewCaller(link *Link, self func() Identity) *Caller {
	return &Caller{link: link, self: self, lines: map[Addressee]*line{}}
}

const (
	dialTimeout = 1 * time.Second
	callTimeout = 5 * time.Second // of Call, where the caller names none; and of a line without any answer
	maxWaiting  = 4096            // requests unanswered on one line: a paused peer costs no more
	redialPause = 50 * time.Millisecond
	partsRate   = 8 << 20 // bytes per second at which a slow peer takes and stores a large request
)

// errBusy is the answer to a request beyond maxWaiting.
var errBusy = fmt.Errorf("%w: too many pending requests", ErrLost)

// Call asks a node and waits for its answer, at most timeout (0: 5 s).
func (c *Caller) Call(to Addressee, v Verb, body []byte, timeout time.Duration) ([]byte, error) {
	timeout = cmp.Or(timeout, callTimeout)
	type answer struct {
		body []byte
		err  error
	}
	ch := make(chan answer, 1)
	c.Go(to, v, body, func(b []byte, err error) { ch <- answer{b, err} })
	select {
	case a := <-ch:
		return a.body, a.err
	case <-time.After(timeout):
		return nil, fmt.Errorf("%w: %s did not answer within %v", ErrLost, to.Addr, timeout)
	}
}

// Go asks a node and calls done exactly once, with the answer or an error, on a
// goroutine of the Caller's: done must not block. It never waits for the
// network itself.
func (c *Caller) Go(to Addressee, v Verb, body []byte, done func([]byte, error)) {
	c.ask(to, v, body, nil, done)
}

// CallParts is Call for a large body, whose parts are not copied and must never change. It waits
// for as long as the connection lasts, which ends after 5 s without any answer plus a second for
// every 8 MiB of the body.
func (c *Caller) CallParts(to Addressee, v Verb, parts [][]byte) (body []byte, err error) {
	answered := make(chan struct{})
	c.ask(to, v, nil, parts, func(b []byte, e error) {
		body, err = b, e
		close(answered)
	})
	<-answered
	return body, err
}

func (c *Caller) ask(to Addressee, v Verb, body []byte, parts [][]byte, done func([]byte, error)) {
	c.mu.Lock()
	if c.shut {
		c.mu.Unlock()
		done(nil, net.ErrClosed)
		return
	}
	l := c.lines[to]
	if l == nil {
		l = &line{to: to, waiting: map[uint64]func([]byte, error){}}
		c.lines[to] = l
		go c.run(l)
	}
	c.mu.Unlock()
	l.ask(v, body, parts, done)
}

// Close ends all connections; what was not answered is told so.
func (c *Caller) Close() {
	c.mu.Lock()
	c.shut = true
	c.mu.Unlock()
	c.Redial()
}

// Redial ends all connections made so far, so that the next requests present
// this node as it is now. What was not answered is told so.
func (c *Caller) Redial() {
	c.mu.Lock()
	lines := c.lines
	c.lines = map[Addressee]*line{}
	c.mu.Unlock()
	for _, l := range lines {
		l.fail(net.ErrClosed)
	}
}

// run dials and then reads the answers of one line until it breaks; the next
// request to that addressee makes a new line.
func (c *Caller) run(l *line) {
	defer func() {
		c.mu.Lock()
		if c.lines[l.to] == l {
			delete(c.lines, l.to)
		}
		c.mu.Unlock()
	}()
	conn, err := c.link.Dial(l.to.Addr, Preamble{Kind: Calls, From: c.self(), To: l.to.Node}, dialTimeout)
	if err != nil {
		l.fail(err)
		select {
		case <-time.After(redialPause): // requests fail at once meanwhile, which limits the dial rate
		case <-c.link.ctx.Done():
		}
		return
	}
	f := newCallFrames(conn)
	if !l.up(f) {
		f.Close()
		return
	}
	l.receive(f)
}

// receive takes answers until the line breaks. The system may hold on to a connection
// that leads nowhere for minutes, and after an outage wait for as long before it sends
// again; so a line on which nothing is answered is given up.
func (l *line) receive(f *Frames) {
	for {
		b, err := f.Receive()
		if err == nil && len(b) < 9 {
			err = errors.New("malformed response")
		}
		if err != nil {
			l.fail(fmt.Errorf("%w: %w", ErrLost, err))
			return
		}
		l.answer(binary.BigEndian.Uint64(b[1:9]), b[0] == 0, b[9:])
	}
}

// line is one connection of a Caller and the requests that wait on it.
type line struct {
	to Addressee

	mu      sync.Mutex    // guards all below; never held while waiting for I/O
	frames  *Frames       // nil while dialling
	queued  [][][]byte    // requests made while dialling, in parts
	extra   time.Duration // beyond callTimeout, for the large requests since the line was last idle
	waiting map[uint64]func([]byte, error)
	next    uint64
	failed  error
}

func (l *line) ask(v Verb, body []byte, parts [][]byte, done func([]byte, error)) {
	l.mu.Lock()
	err := l.failed
	if err == nil && len(l.waiting) >= maxWaiting {
		err = errBusy
	}
	if err != nil {
		l.mu.Unlock()
		done(nil, err)
		return
	}
	l.next++
	l.waiting[l.next] = done
	l.extra += time.Duration(totalSize(parts)) * time.Second / partsRate
	request := func(dst []byte) []byte {
		return append(binary.BigEndian.AppendUint64(append(dst, byte(v)), l.next), body...)
	}
	if l.frames == nil {
		l.queued = append(l.queued, append([][]byte{request(nil)}, parts...))
		l.mu.Unlock()
		return
	}
	if len(l.waiting) == 1 || parts != nil {
		l.frames.Within(callTimeout + l.extra)
	}
	// A failed send breaks the connection, which fails everybody who waits.
	_ = l.frames.send(request, len(l.waiting) > 1, parts...)
	l.mu.Unlock()
}

func (l *line) up(f *Frames) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.failed != nil {
		return false
	}
	l.frames = f
	for _, req := range l.queued {
		_ = f.SendParts(func(dst []byte) []byte { return dst }, req...)
	}
	if len(l.queued) > 0 {
		f.Within(callTimeout + l.extra)
	}
	l.queued = nil
	return true
}

func (l *line) answer(id uint64, ok bool, body []byte) {
	l.mu.Lock()
	done := l.waiting[id]
	delete(l.waiting, id)
	if len(l.waiting) > 0 {
		l.frames.Within(callTimeout + l.extra)
	} else {
		l.extra = 0
		l.frames.Within(0)
	}
	l.mu.Unlock()
	switch {
	case done == nil:
	case ok:
		done(body, nil)
	default:
		done(nil, RemoteError(body))
	}
}

func (l *line) fail(err error) {
	l.mu.Lock()
	if l.failed == nil {
		l.failed = err
	}
	waiting := l.waiting
	l.waiting = map[uint64]func([]byte, error){}
	if l.frames != nil {
		l.frames.Close()
	}
	l.mu.Unlock()
	for _, done := range waiting {
		done(nil, err)
	}
}
