package resp

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func TestAppendInPartsEqualsAppend(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		reply, size := anyReply().Draw(t, "reply"), rapid.IntRange(1, 50).Draw(t, "size")
		for _, p := range []Proto{Wire, RESP2, RESP3} {
			var sent []byte
			send := func(part []byte) []byte {
				sent = append(sent, part...)
				return part[:0]
			}
			if send(reply.AppendInParts(nil, p, size, send)); !bytes.Equal(sent, reply.Append(nil, p)) {
				t.Fatalf("protocol %d: got %q, want %q", p, sent, reply.Append(nil, p))
			}
		}
	})
}

func TestAppendInPartsSendsOnTheWay(t *testing.T) {
	const size = 100
	for _, reply := range []Reply{Bulk(strings.Repeat("x", 10*size)), Array(slices.Repeat([]Reply{Int(1)}, 10*size)...)} {
		longest := 0
		send := func(part []byte) []byte {
			longest = max(longest, len(part))
			return part[:0]
		}
		if send(reply.AppendInParts(nil, RESP2, size, send)); longest > 2*size {
			t.Errorf("kind %c: a part of %d bytes", reply.Kind, longest)
		}
	}
}

// partsSession answers each pipeline in two parts, and pushes a message twice once that reply has
// begun. A push flushes in the background, so nothing is written before it.
type partsSession struct {
	clerk
	size   int
	pushed string
}

func (s *partsSession) Open(c *Conn) Session {
	s.conn = c
	return s
}

func (s *partsSession) Serve([]Command) {
	s.conn.WriteInParts(s.size, func() {
		s.conn.Push([]byte(s.pushed))
		s.conn.Push([]byte(s.pushed))
		s.conn.Write([]byte("first "))
		_ = s.conn.Flush()
		s.conn.Write([]byte("second "))
	})
	_ = s.conn.Flush()
}

func TestWriteInParts(t *testing.T) {
	const hard = 100
	for _, c := range []struct {
		why          string
		size         int
		pushed, want string
	}{
		{"a push follows the reply", 13, "push", "first second pushpush"},
		{"the whole reply counts against the limit", uncounted + hard + 1, "push", ""},
		{"so do the pushes that wait", 13, string(make([]byte, (uncounted+hard)/2)), ""},
	} {
		in := &tape{pieces: [][]byte{[]byte("PING\r\n")}}
		server := NewServer(nil, Limits{Normal: OutputLimit{Hard: hard}}, &partsSession{size: c.size, pushed: c.pushed})
		server.admit(in)
		conn := server.newConn(in)
		conn.run()
		conn.out.sending.Lock() // a push is sent by its own goroutine
		if got := in.said.String(); got != c.want {
			t.Errorf("%s: got %.40q", c.why, got)
		}
		conn.out.sending.Unlock()
	}
}
