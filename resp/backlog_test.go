package resp

import (
	"net"
	"strings"
	"testing"
	"time"
)

// listeners opens n connections without socket buffers, which read nothing until the test does.
func listeners(t *testing.T, n int) (s *Server, clients []*Client, conns []*Conn) {
	ln, p := &brokenListener{conn: make(chan net.Conn), closed: make(chan struct{})}, &player{serve: echo}
	s = NewServer(ln, Limits{}, p)
	s.RequestMemory = func() int { return testBudget }
	t.Cleanup(func() {
		// A sender that has just killed its connection may still be freeing the output when Serve returns.
		b := &s.backlog
		for end := time.Now().Add(patience); b.bytes.Load() != 0 && time.Now().Before(end); {
			time.Sleep(time.Millisecond)
		}
		b.mu.Lock()
		defer b.mu.Unlock()
		if b.bytes.Load() != 0 || len(b.receivers) != 0 {
			t.Errorf("left in the backlog: %d bytes, %d shared messages", b.bytes.Load(), len(b.receivers))
		}
	})
	runServer(t, s)
	for range n {
		client, server := net.Pipe()
		ln.conn <- server
		c := NewClient(client)
		c.Timeout = patience
		t.Cleanup(func() { c.Close() })
		if _, err := c.Do("HELLO"); err != nil {
			t.Fatal(err)
		}
		clients = append(clients, c)
	}
	return s, clients, p.opened()
}

func messageOf(text string) []byte { return Bulk(text).Append(nil, RESP2) }

func requireMessages(t *testing.T, c *Client, want ...string) {
	t.Helper()
	for _, text := range want {
		if reply, err := c.Receive(); err != nil || reply.Str != text {
			t.Fatalf("got %.20q, %v; want %.20q", reply.Str, err, text)
		}
	}
}

func TestALargeMessageCountsOnceForAllReceivers(t *testing.T) {
	_, clients, conns := listeners(t, 20)
	texts := []string{"before", strings.Repeat("x", testBudget), "after"}
	for _, text := range texts {
		message := messageOf(text)
		for _, c := range conns {
			c.Push(message)
		}
	}
	for _, c := range clients {
		requireMessages(t, c, texts...)
	}
}

func TestMessagesThatWereReadLeaveTheBacklog(t *testing.T) {
	_, clients, conns := listeners(t, 1)
	for _, size := range []int{minShared / 2, minShared} {
		text := strings.Repeat("x", size)
		for range 2 * backlogFactor * testBudget / size {
			conns[0].Push(messageOf(text))
			requireMessages(t, clients[0], text)
		}
	}
}

func TestAFullBacklogDisconnectsThoseFurthestBehind(t *testing.T) {
	const limit = backlogFactor * testBudget
	for name, size := range map[string]int{"copied": 1 << 10, "shared": minShared} {
		t.Run(name, func(t *testing.T) {
			s, clients, conns := listeners(t, 9)
			stalled, reader := conns[:8], conns[8]
			for _, c := range stalled {
				for c.OutputBuffer() < limit/10 {
					c.Push(messageOf(strings.Repeat("x", size)))
				}
			}
			if closed := s.Stats().Overruns; closed != 0 {
				t.Fatalf("%d connections were closed below the limit", closed)
			}

			largest := strings.Repeat("y", limit*3/10)
			reader.Push(messageOf(largest))
			requireMessages(t, clients[8], largest)
			for i, c := range stalled {
				if want := i < 4; c.dead.Load() != want { // from 1.1 times the limit to 0.7
					t.Errorf("connection %d closed: %v, want %v", i, !want, want)
				}
			}
		})
	}
}
