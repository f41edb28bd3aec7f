package resp

import (
	"bytes"
	"errors"
	"io"
	"math"
	"slices"
	"sync/atomic"
	"time"
)

// guard reads a connection and releases only whole commands within the limits. One goroutine
// uses it at a time.
type guard struct {
	conn   *Conn
	src    source
	socket *polledSource // src, if an event loop can watch it
	scan   scanner
	mark   inputMark
	reads  atomic.Int64 // that skipRead has dropped

	lent     bool     // ready may point into the source's buffer
	held     segments // bytes of a command that is not whole
	ready    segments // whole commands
	released int      // how many commands ready holds

	discarded bool // the one command in ready was too large, and has no bytes

	failed  error  // how the connection ends when the batch has been served
	recheck bool   // rest must be looked at before the next read
	rest    []byte // a postponed read, or what came behind a line that AUTH may allow

	lastPiece int // the size of the latest piece; see crowding.go

	arrived  int           // bytes that have not counted as progress of the claim
	progress int           // bytes since the idle deadline was set; negative: set it
	timeout  time.Duration // the idle timeout when it was set; 0 for none
	deadline time.Time     // zero without a timeout
	timed    bool          // the network connection may have a read deadline
}

var errQueryOverrun = errors.New("query buffer limit exceeded")

// next waits until at least one command is whole. An error is why the connection ends.
func (g *guard) next() error {
	for g.released == 0 {
		switch {
		case g.conn.over():
			return io.EOF
		case g.failed != nil:
			return g.failed
		case g.recheck:
			b := g.rest
			g.recheck, g.rest = false, nil
			g.acceptPiece(b, nil)
		default:
			g.prepare()
			g.acceptPiece(g.receive())
		}
	}
	return nil
}

// cost is the memory that the incomplete command is known to need, with what the session retains.
func (g *guard) cost() int {
	if g.held.size == 0 {
		return g.conn.claim.retained
	}
	const limit = math.MaxInt / 4 // the lengths are the client's
	return g.conn.claim.retained + g.held.size + min(g.scan.body, limit) + min(g.scan.count, limit/argCost)*argCost
}

// prepare waits for the memory of a large command. What a client has only announced does not count
// until more than a small request has arrived.
func (g *guard) prepare() {
	if g.held.size+g.conn.claim.retained <= smallRequest {
		return
	}
	g.conn.reserve(g.cost())
	if g.held.size > smallRequest && g.held.size+g.scan.body <= g.scan.limits.MaxQuery {
		g.held.expect(g.scan.body)
	}
}

// acceptPiece is accept, but postpones the rest of a read that must be split. An error then comes again with
// the next read.
func (g *guard) acceptPiece(b []byte, err error) {
	inLargeCommand := g.held.size > smallRequest || g.scan.discarding
	if inLargeCommand || !g.conn.mustSplit(len(b)) {
		g.accept(b, err)
		return
	}
	g.lastPiece = firstPiece(b)
	if g.lastPiece == len(b) {
		g.accept(b, err)
		return
	}
	rest := b[g.lastPiece:]
	if g.lent {
		rest = bytes.Clone(rest)
	}
	g.accept(b[:g.lastPiece], nil)
	if len(g.rest) > 0 {
		rest = slices.Concat(g.rest, rest)
	}
	g.postpone(rest)
}

// accept takes the result of a read.
func (g *guard) accept(b []byte, err error) {
	g.progress += len(b)
	if g.arrived += len(b); g.arrived >= readSize {
		g.arrived = 0
		g.conn.claim.progress.Add(1)
	}
	g.intake(b)
	if g.released == 0 {
		if g.giveBack(); len(g.scan.out.sizes) == 0 || g.scan.discarding {
			g.conn.recycle(&g.scan.out)
		}
	}
	if g.failed == nil && !g.recheck { // else the next read fails again
		g.failed = err
	}
}

// take returns the commands that are whole. Their arguments share one new allocation,
// because the read buffer is reused. The pipeline of a discarded command is empty.
func (g *guard) take() *pipeline {
	frames := g.ready.join()
	g.giveBack()
	p := g.scan.out
	if g.scan.out = nil; !g.discarded {
		if rest := p.cut(frames, g.released); len(rest) > 0 && !g.scan.discarding {
			g.scan.out = g.conn.server.pipelines.Get().(*pipeline)
			g.scan.out.sizes = append(g.scan.out.sizes, rest...)
		}
	}
	c := g.conn
	c.server.crowding.set(&c.claim.commands, g.released)
	g.released, g.discarded = 0, false
	c.server.budget.set(&c.claim, max(c.claim.size(), c.claim.retained+len(frames)))
	return p
}

// receive waits for bytes. There may be some together with an error.
func (g *guard) receive() ([]byte, error) {
	if g.startDeadline(); g.timeout > 0 || g.timed {
		g.timed = g.timeout > 0
		if err := g.conn.nc.SetReadDeadline(g.deadline); err != nil {
			return nil, err
		}
	}
	piece := g.conn.piece()
	if g.mark.ahead > 0 { // a read crosses neither the mark nor a pause in the input
		piece = min(piece, g.mark.ahead, g.conn.watch.oldestSize())
	}
	b, arrived, err, ahead := g.conn.watch.collect(piece)
	if ahead {
		g.conn.server.budget.ahead.Add(-int64(len(b)))
	} else {
		b, err = g.src.read(piece)
		g.lent = true
		g.conn.server.stat.bytesIn.Add(uint64(len(b)))
	}
	g.mark.advance(len(b), arrived)
	return b, err
}

// skipRead waits for input and drops it, with the command that is not whole.
func (g *guard) skipRead() error {
	g.held = segments{}
	g.giveBack()
	_, err := g.receive()
	g.reads.Add(1)
	g.giveBack()
	return err
}

// readNow is receive without waiting. It returns nothing if there is no input.
func (g *guard) readNow() ([]byte, error) {
	g.mark = inputMark{} // all that was read ahead has been served
	b, err := g.socket.readNow(g.conn.readLimit())
	if len(b) > 0 {
		g.lent = true
		g.conn.server.stat.bytesIn.Add(uint64(len(b)))
	}
	return b, err
}

// postpone leaves the bytes of a read for next to look at.
func (g *guard) postpone(b []byte) { g.rest, g.recheck = b, true }

// whole reports whether all input so far was valid and ended with a command.
func (g *guard) whole() bool { return g.failed == nil && !g.recheck && g.scan.stage == atStart }

// empty reports whether all input so far has been served.
func (g *guard) empty() bool { return g.released == 0 && g.whole() }

// startDeadline restarts the idle timeout if the client has made progress.
func (g *guard) startDeadline() {
	if g.progress >= 0 && g.progress < readSize {
		return
	}
	g.timeout, g.deadline = g.conn.server.limits.Load().IdleTimeout, time.Time{}
	if g.timeout <= 0 || g.conn.listens.Load() {
		g.timeout, g.progress = 0, -1
		return
	}
	g.progress, g.deadline = 0, time.Now().Add(g.timeout)
}

// renewDeadline is startDeadline while the connection is lent. It reports false if the
// timeout has changed, so that the goroutine must set its timer again.
func (g *guard) renewDeadline() bool {
	before := g.timeout
	g.startDeadline()
	return g.timeout == before
}

// giveBack returns the source's buffer, unless somebody reads ahead into it.
func (g *guard) giveBack() {
	if g.lent {
		g.lent = false
		g.src.release()
	}
}

// intake looks at bytes that are new. What is whole then is in ready, which may
// point into b; the beginning of a further command is copied to held.
func (g *guard) intake(b []byte) {
	g.scan.authenticated, g.scan.limits = g.conn.authenticated.Load(), g.conn.server.limits.Load()
	if g.scan.out == nil {
		g.scan.out = g.conn.server.pipelines.Get().(*pipeline)
	}
	run := 0   // b[run:] is neither in ready nor dropped
	begin := 0 // where the present command begins, as far as it is in b
	for at := 0; ; {
		if g.scan.stage == atStart {
			requests, size := g.scan.out.parse(b[at:], g.scan.limits, g.scan.authenticated)
			g.released += requests
			at += size
			begin = at
		}
		n, ev, err := g.scan.next(b[at:])
		at += n
		if ev == ended && (g.scan.discarding || g.held.size > readSize) {
			g.releaseLarge(b[:at], b[at:])
			break
		}
		if ev == ended {
			g.ready.take(&g.held)
			g.released++
			continue
		}
		g.ready.push(b[run:begin])
		if ev == typed {
			err = g.passTyped()
		}
		switch {
		case err != nil:
			g.refuse(err, b[begin:at], b[at:])
		case ev == needMore:
			g.hold(b[begin:])
		default: // typed or ignored: the bytes themselves are of no more use
			g.held = segments{}
			run = at
			continue
		}
		break
	}
	if g.released > 0 {
		g.progress = -1
		g.conn.claim.progress.Add(1)
	}
	g.conn.query.Store(int64(g.held.size + len(g.scan.line) + len(g.rest)))
}

// releaseLarge ends a command that took several reads. It is served alone, so that it is not
// copied again, and not kept while a command behind it waits.
func (g *guard) releaseLarge(end, behind []byte) {
	if !g.scan.discarding {
		g.held.copyIn(end)
	}
	g.ready, g.held = g.held, segments{}
	g.released, g.discarded, g.scan.discarding = 1, g.scan.discarding, false
	if len(behind) > 0 {
		g.postpone(bytes.Clone(behind))
	}
}

// passTyped puts an inline command into the form that all others have.
func (g *guard) passTyped() error {
	words, err := parseInline(g.scan.inline)
	if g.scan.inline = nil; len(words) == 0 { // it may keep a large buffer alive
		return err
	}
	p := g.scan.out
	p.sizes = append(p.sizes, len(words))
	for _, word := range words {
		p.sizes = append(p.sizes, len(word))
	}
	g.ready.push(AppendCommand(nil, words...))
	g.released++
	return nil
}

// hold keeps the beginning of a command. The scanner itself keeps what is
// typed, until it is a line.
func (g *guard) hold(b []byte) {
	if g.scan.stage == inInline || g.scan.discarding {
		return
	}
	g.held.copyIn(b)
	switch {
	case g.held.size > g.conn.server.limits.Load().MaxQuery:
		g.failed = errQueryOverrun
	case g.held.size > smallRequest && g.scan.authenticated && g.cost() > g.conn.server.RequestMemory():
		g.held, g.scan.discarding = segments{}, true
		g.conn.ReleaseInput()
	}
}

// refuse ends the connection, once the commands before this one have been
// served. One of those may be AUTH: if that could make a difference, the
// command (of which so much has come) is looked at again then.
func (g *guard) refuse(err error, command, behind []byte) {
	if e, ok := err.(protocolError); ok && e.liftedByAuth() && !g.scan.authenticated && g.released > 0 {
		g.hold(command)
		g.rest = append([]byte(nil), behind...)
		g.recheck = true
		return
	}
	g.failed = err
}
