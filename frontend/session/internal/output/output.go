// Package output encodes the replies of a pipeline and passes them to the connection.
//
// Small replies are buffered, so that a pipeline takes one socket write. A large one is sent in
// parts, each after the client has taken the last. That is the backpressure on slow readers:
// until it is sent, the reply counts against the node's reply memory.
package output

import (
	"slices"

	"coordd/commands/core"
	"coordd/frontend/session/internal/replymem"
	"coordd/resp"
)

// SendAt is how many bytes of replies are buffered at most before they are sent.
const SendAt = 64 << 10

// keepBuffer is the largest buffer that is used again. It has room for SendAt and one more reply that is not sent in parts.
const keepBuffer = 4 * SendAt

// Conn is the sending side of a connection.
type Conn interface {
	Write(p []byte)
	WriteNoCopy(p []byte)
	Flush() error
	WriteInParts(size int, write func())
}

// ErrorCounter counts error replies, including suppressed ones.
type ErrorCounter interface {
	Error(spec *core.Spec, text string)
}

// Target is the client of a Writer.
type Target struct {
	Conn   Conn
	Client *core.Client
	State  *core.ClientState
	Memory *replymem.Account
	Errors ErrorCounter
}

// Writer writes the replies of one pipeline at a time.
type Writer struct {
	Served uint64 // commands answered
	Gone   bool   // a flush has failed

	to  Target
	buf []byte
}

// Begin starts a pipeline.
func (w *Writer) Begin(to Target) { w.to, w.Served, w.Gone = to, 0, false }

// Write appends a reply. spec is nil for a command that was not admitted.
func (w *Writer) Write(spec *core.Spec, reply resp.Reply) {
	if w.Served++; reply.IsError() {
		w.to.Errors.Error(spec, reply.Str)
	}
	if w.suppress() {
		w.appendPushes(reply)
	} else {
		w.buf = reply.Append(w.buf, w.to.State.Proto)
	}
}

// WriteWire is Write for a reply in resp.Wire form.
func (w *Writer) WriteWire(spec *core.Spec, wire []byte) {
	if w.Served++; wire[0] == '-' {
		w.to.Errors.Error(spec, string(wire[1:]))
	}
	if w.suppress() {
		return
	}
	if w.buf = resp.Transcode(slices.Grow(w.buf, len(wire)), wire, w.to.State.Proto); len(wire) < 2*SendAt {
		return
	}
	all := w.buf // sent without another copy
	w.buf = nil
	w.inParts(len(all), len(all), func() {
		for part := range slices.Chunk(all, 4*SendAt) {
			w.sendPart(part)
		}
	})
}

// WriteView is Write for a reply that may be too large to encode at once.
func (w *Writer) WriteView(spec *core.Spec, reply resp.Reply) {
	if memory, size := Measure(&reply); size < 2*SendAt || reply.IsError() || w.to.State.Quiet != core.Loud {
		w.Write(spec, reply)
	} else {
		w.stream(reply, memory, size)
	}
}

// stream is a function of its own so that small replies do not escape to the heap.
func (w *Writer) stream(reply resp.Reply, memory, size int) {
	w.Served++
	w.inParts(memory, size, func() { w.buf = w.sendPart(reply.AppendInParts(w.buf, w.to.State.Proto, SendAt, w.sendPart)) })
}

func (w *Writer) inParts(memory, size int, write func()) {
	if w.to.Memory.Held() == 0 {
		w.to.Memory.Force(memory)
		defer w.to.Memory.Release(memory)
	}
	w.to.Conn.WriteInParts(size, write)
}

// sendPart waits until the client has taken a part of a reply, and returns its emptied buffer.
func (w *Writer) sendPart(part []byte) []byte {
	w.to.Conn.WriteNoCopy(part)
	w.flush(len(part))
	return part[:0]
}

func (w *Writer) flush(n int) { w.Gone = w.to.Memory.Send(n, w.to.Conn.Flush) != nil }

// suppress reports whether CLIENT REPLY drops the next reply, and advances CLIENT REPLY SKIP.
func (w *Writer) suppress() bool {
	next := core.Loud
	switch w.to.State.Quiet {
	case core.Loud:
		return false
	case core.QuietOff:
		return true
	case core.QuietForTwo:
		next = core.QuietForOne
	}
	w.to.Client.Change(func(state *core.ClientState) { state.Quiet = next })
	w.to.State.Quiet = next
	return true
}

// appendPushes appends the subscription confirmations in a reply, or in EXEC's array.
// CLIENT REPLY does not suppress them.
func (w *Writer) appendPushes(reply resp.Reply) {
	if reply.Kind == resp.PushKind {
		w.buf = reply.Append(w.buf, w.to.State.Proto)
		return
	}
	for _, elem := range reply.Elems {
		w.appendPushes(elem)
	}
}

// Follow appends the pushes that were held back for the client's commands up to a number.
func (w *Writer) Follow(number uint64) { w.buf = w.to.Client.Follow(w.buf, number) }

// Buffered returns the bytes that Send would pass on.
func (w *Writer) Buffered() int { return len(w.buf) }

// Send passes the buffered replies to the connection, and then the pushes that waited for them.
func (w *Writer) Send() {
	if len(w.buf) > 0 {
		w.to.Conn.Write(w.buf)
	}
	w.to.Client.Release()
	w.empty()
}

// Flush is Send, and waits until the client has taken the replies.
func (w *Writer) Flush() {
	w.to.Conn.WriteNoCopy(w.buf)
	w.to.Client.Release()
	w.flush(len(w.buf))
	w.empty()
}

// FreeBuffer may follow Send or Flush.
func (w *Writer) FreeBuffer() { w.buf = nil }

func (w *Writer) empty() {
	if w.buf = w.buf[:0]; cap(w.buf) > keepBuffer {
		w.buf = nil
	}
}

// Measure returns about how many bytes a reply takes in memory and on the wire.
func Measure(reply *resp.Reply) (memory, wire int) {
	const head = 6 // of the shortest element on the wire
	values, text := reply.Count()
	return values*core.ReplyElementBytes + text, values*head + text
}
