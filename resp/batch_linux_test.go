package resp

import (
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"coordd/internal/testing/testwait"
)

// batcher is a player whose batches pass their pipelines to the test. They decline those
// that start with DECLINE, and panic at PANIC.
type batcher struct {
	player
	taken chan takenPipeline
}

type takenPipeline struct {
	conn *Conn
	cmds []Command
}

func (p takenPipeline) answer() {
	echo(p.conn, p.cmds)
	p.conn.Complete()
}

type testBatch struct {
	taken chan<- takenPipeline
	added []takenPipeline
}

func (h *batcher) Open(c *Conn) Session {
	c.SetAuthenticated(true)
	return h.player.Open(c)
}

func (h *batcher) NewBatch() Batch { return &testBatch{taken: h.taken} }

func (b *testBatch) Add(s Session, cmds []Command) bool {
	switch cmds[0].Args[0] {
	case "DECLINE":
		return false
	case "PANIC":
		panic("in Add")
	}
	b.added = append(b.added, takenPipeline{s.(*playerSession).conn, cmds})
	return true
}

func (b *testBatch) Submit() {
	for _, p := range b.added {
		b.taken <- p
	}
	b.added = nil
}

func (*testBatch) Close() {}

type drainListener struct{ net.Listener }

func (l drainListener) Accept() (net.Conn, error) {
	nc, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &drainCounter{TCPConn: nc.(*net.TCPConn)}, nil
}

type drainCounter struct {
	*net.TCPConn
	calls atomic.Int32
}

func (c *drainCounter) Drained() { c.calls.Add(1) }

// lentRig is a server with one client.
type lentRig struct {
	*batcher
	t      *testing.T
	server *Server
	client *Client
	conn   *Conn
}

func newLentRig(t *testing.T) *lentRig {
	r := &lentRig{t: t, batcher: &batcher{player: player{serve: echo}, taken: make(chan takenPipeline, 16)}}
	r.server = start(t, drainListener{listen(t)}, Limits{}, r.batcher)
	r.client = connect(t, r.server)
	testwait.Until(t, "the session", func() bool { return len(r.opened()) == 1 })
	r.conn = r.opened()[0]
	r.await(idle)
	return r
}

func (r *lentRig) await(state int32) {
	r.t.Helper()
	testwait.Until(r.t, "the connection to change hands", func() bool { return r.conn.poll.state.Load() == state })
}

// take returns the next pipeline that a batch has taken.
func (r *lentRig) take() takenPipeline {
	r.t.Helper()
	select {
	case p := <-r.taken:
		return p
	case <-time.After(patience):
		r.t.Fatal("no batch took the pipeline")
		return takenPipeline{}
	}
}

// expect reads the echoes of one-word commands.
func (r *lentRig) expect(words ...string) {
	r.t.Helper()
	for _, word := range words {
		if reply, err := r.client.Receive(); err != nil || len(reply.Elems) != 1 || reply.Elems[0].Str != word {
			r.t.Fatalf("got %.80v, %v, want %.80s", reply, err, word)
		}
	}
}

// batched checks that the connection is, or gets, back in its event loop.
func (r *lentRig) batched() {
	r.t.Helper()
	r.await(idle)
	say(r.t, r.client, "a\r\nb\r\n")
	r.take().answer()
	r.expect("a", "b")
}

// Otherwise a PUBLISH would wait for this connection's next read.
func TestCompleteReportsTheSocketDrained(t *testing.T) {
	r := newLentRig(t)
	r.batched()
	if n := r.conn.NetConn().(*drainCounter).calls.Load(); n != 1 {
		t.Errorf("%d calls of Drained, want 1", n)
	}
}

func TestInputDuringABatchWaitsForIt(t *testing.T) {
	r := newLentRig(t)
	say(t, r.client, "first\r\n")
	p := r.take()
	say(t, r.client, "second\r\n")
	r.await(notified)
	p.answer()
	r.expect("first", "second")
	r.batched()
}

func TestEventLoopLeavesTheRestToTheGoroutine(t *testing.T) {
	r := newLentRig(t)
	say(t, r.client, "DECLINE\r\n")
	r.expect("DECLINE")
	r.batched()

	r.await(idle)
	say(t, r.client, "whole\r\n*1\r\n$4\r\nha")
	r.expect("whole")
	say(t, r.client, "lf\r\n")
	r.expect("half")
	r.batched()

	r.await(idle)
	large := strings.Repeat("x", maxBatchedRead)
	say(t, r.client, string(AppendCommand(nil, large)))
	r.expect(large)
	r.batched()

	r.await(idle)
	say(t, r.client, "*x\r\n")
	if heard := hears(t, r.client); heard != "-ERR Protocol error: invalid multibulk length\r\n" {
		t.Errorf("heard %q", heard)
	}
}

func TestDeclinedConnectionLeavesItsLoopForAWhile(t *testing.T) {
	r := newLentRig(t)
	for range maxDeclined {
		r.await(idle)
		ask(t, r.client, "DECLINE")
	}
	for range skipLending {
		ask(t, r.client, "direct")
	}
	r.batched()
}

// The command and the end of the stream make one event, and only one read sees the end.
func TestHangupWithTheLastCommand(t *testing.T) {
	r := newLentRig(t)
	loop := r.conn.poll.loop
	other := connect(t, r.server)
	for id := 2; ; id++ { // find a connection in the same loop
		testwait.Until(t, "the session", func() bool { return len(r.opened()) == id && r.opened()[id-1].poll.state.Load() == idle })
		if r.opened()[id-1].poll.loop == loop {
			break
		}
		other = connect(t, r.server)
	}
	for range cap(r.taken) {
		r.taken <- takenPipeline{}
	}
	held := r.opened()[len(r.opened())-1]
	say(t, other, "holds\r\n") // the loop blocks in Submit
	testwait.Until(t, "the loop to be held", held.watch.busy)
	say(t, r.client, "last\r\n")
	if err := r.client.nc.(*net.TCPConn).CloseWrite(); err != nil {
		t.Fatal(err)
	}
	testwait.Until(t, "the hangup to arrive", func() bool { return hungUp(r.conn.FD()) })
	for range cap(r.taken) {
		r.take()
	}
	r.take().answer()
	if heard := hears(t, r.client); heard != "*1\r\n$4\r\nlast\r\n" {
		t.Errorf("heard %q", heard)
	}
}

func hungUp(fd int) bool {
	n, _ := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}, 0)
	return n > 0
}

func TestKillWaitsForTheBatch(t *testing.T) {
	r := newLentRig(t)
	say(t, r.client, "a\r\n")
	p := r.take()
	r.conn.Kill()
	r.await(notified)
	if heard := hears(t, r.client); heard != "" || r.ended() != 0 {
		t.Errorf("heard %q, and %d sessions closed while one is served", heard, r.ended())
	}
	p.answer()
	testwait.Until(t, "the session to close", func() bool { return r.ended() == 1 })
}

func TestCompleteDoesNotWaitForTheClient(t *testing.T) {
	r := newLentRig(t)
	say(t, r.client, "a\r\n")
	p := r.take()
	large := strings.Repeat("0123456789", 2<<20)
	p.conn.Write(Array(Bulk(large)).Append(nil, RESP2))
	p.conn.Complete()
	say(t, r.client, "DECLINE\r\n")
	r.expect(large, "DECLINE")
}

func TestResumeMayWaitForTheClientToGo(t *testing.T) {
	r := newLentRig(t)
	say(t, r.client, "a\r\n")
	r.take().conn.Resume(func() { <-r.conn.Gone() })
	r.client.Close()
	testwait.Until(t, "the session to close", func() bool { return r.ended() == 1 })
}

func TestPanicInABatchEndsOneConnection(t *testing.T) {
	r := newLentRig(t)
	other := connect(t, r.server)
	testwait.Until(t, "the other session", func() bool {
		return slices.ContainsFunc(r.opened()[1:], func(c *Conn) bool { return c.poll.state.Load() == idle })
	})
	say(t, other, "PANIC\r\n")
	hears(t, other)
	r.batched()
	if n := r.server.Stats().Panics; n != 1 {
		t.Errorf("%d panics", n)
	}
}

// The timeout applies from the end of the pipeline during which it was set.
func TestIdleTimeoutOfALentConnection(t *testing.T) {
	r := newLentRig(t)
	say(t, r.client, "a\r\n")
	p := r.take()
	r.server.SetLimits(Limits{IdleTimeout: 20 * time.Millisecond})
	p.answer()
	if heard := hears(t, r.client); heard != "*1\r\n$1\r\na\r\n" || r.server.Stats().Idle != 1 {
		t.Errorf("heard %q, %+v", heard, r.server.Stats())
	}
}

func TestBatchedPipelineRestartsTheIdleTimeout(t *testing.T) {
	r := newLentRig(t)
	r.server.SetLimits(Limits{IdleTimeout: time.Hour})
	r.batched()
	r.await(idle)
	say(t, r.client, "a\r\n")
	p := r.take()
	earliest := time.Now().Add(time.Hour)
	p.answer()
	if deadline := r.conn.guard.deadline; deadline.Before(earliest) {
		t.Errorf("the deadline is %v too early", earliest.Sub(deadline))
	}
}
