package peer

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"coordd/internal/wait"
)

// maxUnsent bounds what waits for the network, in bytes: the other side has
// stopped reading, and when it comes back it asks again for what it misses. A frame of
// the largest size and some others must fit, or it would ask for them for ever.
const maxUnsent = MaxFrame + MaxFrame/2

var errUnsent = errors.New("send buffer is full: the peer is not reading")

// MaxFrame bounds one frame's body in bytes. Commands are far smaller (a log
// entry's worth); the reply to one of them may be large.
const MaxFrame = 1 << 30

// Frames is a connection that carries frames both ways: four bytes of length,
// then a body. Sends of many goroutines that meet while the socket is busy
// leave in one write.
type Frames struct {
	conn net.Conn
	in   *bufio.Reader

	most  int         // maxUnsent
	more  atomic.Bool // see send
	calls bool        // see smallFrame

	mu     sync.Mutex // guards all below but the channels; never held while waiting for I/O
	before [][]byte   // what waits to be written ahead of out; see SendParts
	out    []byte     // what waits to be written
	unsent int        // bytes in both, and those that are being written
	spare  []byte     // the buffer last written, to be used again
	err    error
	signal wait.Signal   // there is something in out
	done   chan struct{} // closed by Close; ends the writer
	once   sync.Once
}

// keepBuffer is the largest write buffer that is kept for use again.
const keepBuffer = 1 << 20

// NewFrames wraps conn and starts its writer, which Close ends.
func NewFrames(conn net.Conn) *Frames {
	f := &Frames{
		conn: conn, most: maxUnsent,
		in:     bufio.NewReaderSize(conn, largePart),
		signal: wait.NewSignal(),
		done:   make(chan struct{}),
	}
	go f.write()
	return f
}

func newCallFrames(conn net.Conn) *Frames {
	f := NewFrames(conn)
	f.calls = true
	return f
}

// Send queues one frame whose body is what build appends. It never waits for
// the network; an error of an earlier write is returned once it is known. When
// too much waits for the network the connection ends.
func (f *Frames) Send(build func(dst []byte) []byte) error { return f.send(build, false) }

// SendParts is Send for a body that goes on with parts. Large ones are not copied, and must
// never change.
func (f *Frames) SendParts(build func(dst []byte) []byte, parts ...[]byte) error {
	return f.send(build, false, parts...)
}

// largePart is the size from which a part is written from where it is. Also see Receive.
const largePart = 64 << 10

// smallFrame is the size up to which the sender writes a call or its answer to an idle connection itself.
// Waking the writer would cost as much as the write. Streams of commands gain more from its batching.
const smallFrame = 4 << 10

// send is SendParts. If more frames are likely, the writer first lets other goroutines run.
func (f *Frames) send(build func(dst []byte) []byte, more bool, parts ...[]byte) error {
	f.more.Store(more)
	f.mu.Lock()
	if f.err == nil && f.unsent > f.most {
		f.err = errUnsent
	}
	if err := f.err; err != nil {
		f.mu.Unlock()
		if err == errUnsent {
			f.Close()
		}
		return err
	}
	at := len(f.out)
	f.out = build(append(f.out, 0, 0, 0, 0))
	size := len(f.out) - at + totalSize(parts)
	binary.BigEndian.PutUint32(f.out[at:], uint32(size-4))
	f.unsent += size
	for _, part := range parts {
		if len(part) < largePart {
			f.out = append(f.out, part...)
		} else {
			f.before, f.out = append(f.before, f.out, part), nil
		}
	}
	if alone := !more && f.unsent == size; f.calls && alone && size <= smallFrame {
		n := writeNow(f.conn, f.out)
		f.out = f.out[:copy(f.out, f.out[n:])]
		f.unsent -= n
	}
	sent := f.unsent == 0
	f.mu.Unlock()
	if !sent {
		f.signal.Notify()
	}
	return nil
}

func totalSize(parts [][]byte) (n int) {
	for _, part := range parts {
		n += len(part)
	}
	return n
}

func (f *Frames) write() {
	for {
		select {
		case <-f.signal:
		case <-f.done:
			return
		}
		if f.more.Load() {
			runtime.Gosched()
		}
		f.mu.Lock()
		before, b, size := f.before, f.out, f.unsent
		if size == 0 { // the last write took it
			f.mu.Unlock()
			continue
		}
		f.before, f.out, f.spare = nil, f.spare[:0], nil
		f.mu.Unlock()
		err := f.writeAll(before, b)
		f.mu.Lock()
		f.unsent -= size
		if cap(b) <= keepBuffer {
			f.spare = b
		}
		if err != nil {
			f.err = err
		}
		f.mu.Unlock()
		if err != nil {
			f.Close()
			return
		}
	}
}

func (f *Frames) writeAll(before [][]byte, last []byte) (err error) {
	for _, b := range before {
		if _, err := f.conn.Write(b); err != nil {
			return err
		}
	}
	if len(last) > 0 {
		_, err = f.conn.Write(last)
	}
	return err
}

// Unsent is how many bytes wait for the network.
func (f *Frames) Unsent() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.unsent
}

// Within has Receive fail when nothing comes for so long from now on; 0: it waits for ever.
func (f *Frames) Within(d time.Duration) {
	var deadline time.Time
	if d > 0 {
		deadline = time.Now().Add(d)
	}
	_ = f.conn.SetReadDeadline(deadline) // or the connection is over, as Receive will tell
}

// Receive waits for the next frame. The body is the caller's to keep. Only one
// goroutine may receive.
func (f *Frames) Receive() ([]byte, error) {
	var head [4]byte
	if _, err := io.ReadFull(f.in, head[:]); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(head[:])
	if n > MaxFrame {
		return nil, fmt.Errorf("frame of %d bytes is over the limit of %d", n, MaxFrame)
	}
	if n > keepBuffer { // a header alone reserves no memory
		if _, err := f.in.Peek(largePart); err != nil {
			return nil, err
		}
	}
	body := make([]byte, n)
	_, err := io.ReadFull(f.in, body)
	return body, err
}

// Close ends the connection and the writer. It may be called more than once.
func (f *Frames) Close() {
	f.once.Do(func() {
		close(f.done)
		f.conn.Close()
		f.mu.Lock()
		if f.err == nil {
			f.err = net.ErrClosed
		}
		f.mu.Unlock()
	})
}
