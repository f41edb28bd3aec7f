package resp

import (
	"net"
	"sync/atomic"
	"testing"
)

// gatedSink takes everything, but only after gate is closed.
type gatedSink struct {
	gate  chan struct{}
	taken atomic.Int64
}

func (k *gatedSink) write(p []byte) (int, error) {
	<-k.gate
	k.taken.Add(int64(len(p)))
	return len(p), nil
}

func TestAwaitPushed(t *testing.T) {
	for name, c := range map[string]struct {
		then func(*Conn, *gatedSink)
		want int64
	}{
		"sent":   {func(_ *Conn, k *gatedSink) { k.gate <- struct{}{} }, 4},
		"stuck":  {func(c *Conn, _ *gatedSink) { c.noteStuck() }, 0},
		"closed": {func(c *Conn, _ *gatedSink) { c.Kill() }, 0},
	} {
		_, server := net.Pipe()
		conn, sink := NewServer(nil, Limits{}, nil).newConn(server), &gatedSink{gate: make(chan struct{})}
		conn.out.sink = sink
		conn.AwaitPushed() // nothing was pushed
		conn.Push([]byte("news"))
		go c.then(conn, sink)
		if conn.AwaitPushed(); sink.taken.Load() != c.want {
			t.Errorf("%s: it returned after %d bytes, want %d", name, sink.taken.Load(), c.want)
		}
		close(sink.gate)
	}
}
