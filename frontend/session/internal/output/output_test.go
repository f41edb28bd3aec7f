package output

import (
	"net"
	"strings"
	"testing"

	"coordd/commands/core"
	"coordd/frontend/session/internal/replymem"
	"coordd/resp"
)

type fakeConn struct {
	sent, largest int
	err           error
}

func (c *fakeConn) Write(p []byte)                   { c.sent, c.largest = c.sent+len(p), max(c.largest, len(p)) }
func (c *fakeConn) WriteNoCopy(p []byte)             { c.Write(p) }
func (c *fakeConn) Flush() error                     { return c.err }
func (c *fakeConn) WriteInParts(_ int, write func()) { write() }

func targetOf(conn Conn) Target {
	client, memory := core.NewClient(core.ClientConfig{}), replymem.New(func() int { return 1 << 30 })
	return Target{Conn: conn, Client: client, State: new(client.State()), Memory: memory.Open(nil)}
}

func TestLargeReplyIsSentInPartsAndLeavesNoBuffer(t *testing.T) {
	conn, w, large := &fakeConn{}, &Writer{}, resp.Bulk(strings.Repeat("x", 10*SendAt))
	w.Begin(targetOf(conn))
	if w.WriteView(nil, large); conn.sent < 10*SendAt || conn.largest > 2*SendAt {
		t.Errorf("sent %d bytes, up to %d at once", conn.sent, conn.largest)
	}
	w.Write(nil, large)
	if w.Send(); cap(w.buf) > 0 {
		t.Errorf("kept a buffer of %d bytes", cap(w.buf))
	}
}

// Writers are pooled, so one client's disconnect must not affect the next.
func TestBeginForgetsAFailedFlush(t *testing.T) {
	w := &Writer{}
	w.Begin(targetOf(&fakeConn{err: net.ErrClosed}))
	w.Flush()
	gone := w.Gone
	if w.Begin(targetOf(&fakeConn{})); !gone || w.Gone {
		t.Errorf("Gone is %v after the failure and %v for the next client", gone, w.Gone)
	}
}
