package resp

import (
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"coordd/internal/testing/testwait"
)

func TestDrainAnswersRunningPipelinesOnly(t *testing.T) {
	// The reply exceeds the socket buffers, so a reset would lose its end.
	reply, started, finish := strings.Repeat("x", 8<<20), make(chan string, 8), make(chan struct{})
	s, _ := serving(t, Limits{}, func(c *Conn, cmds []Command) {
		c.SetAuthenticated(true)
		started <- cmds[0].Args[0]
		switch cmds[0].Args[0] {
		case "SLOW":
			<-finish
			c.Write([]byte(reply))
		case "BLOCK":
			<-c.Gone()
		}
	})
	idle, blocked, busy := connect(t, s), connect(t, s), connect(t, s)
	for c, command := range map[*Client]string{idle: "PING", blocked: "BLOCK", busy: "SLOW"} {
		say(t, c, command+"\r\n")
		<-started
	}
	go s.Drain(time.Hour)
	if heard := hears(t, idle) + hears(t, blocked); heard != "" {
		t.Errorf("clients without a running command got %q", heard)
	}
	say(t, busy, "LATE\r\n")
	close(finish)
	if heard := hears(t, busy); heard != reply {
		t.Errorf("got %d bytes of the reply's %d", len(heard), len(reply))
	}
	<-s.closed
	if len(started) > 0 {
		t.Errorf("%s was served after Drain", <-started)
	}
}

func TestDrainGivesUpOnAClientThatDoesNotRead(t *testing.T) {
	s, p := serving(t, Limits{}, func(c *Conn, _ []Command) {
		c.SetAuthenticated(true)
		c.Write(make([]byte, 32<<20))
	})
	say(t, connect(t, s), "GET\r\n")
	testwait.Until(t, "the reply", func() bool { return len(p.opened()) == 1 && p.opened()[0].OutputBuffer() > 0 })
	go s.Drain(10 * time.Millisecond)
	testwait.Until(t, "the end of the connection", func() bool { return p.ended() == 1 })
}

// slowToClose is a handler whose sessions take a second to close, as they do while they await messages.
type slowToClose struct{ opened chan *Conn }

func (h slowToClose) Open(c *Conn) Session {
	h.opened <- c
	return h
}

func (slowToClose) Serve([]Command) {}
func (slowToClose) Close()          { time.Sleep(time.Second) }

// The connection's goroutine then waits for the one that End has started. Simulated time must pass meanwhile.
func TestClientLeavesWhileItsSessionCloses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // all sleeps are simulated
		ln := &brokenListener{conn: make(chan net.Conn), closed: make(chan struct{})}
		handler := slowToClose{make(chan *Conn)}
		start(t, ln, Limits{}, handler)
		client, accepted := net.Pipe()
		ln.conn <- accepted
		conn, began := <-handler.opened, time.Now()
		synctest.Wait()

		closed := conn.End(time.Minute)
		synctest.Wait()
		client.Close()
		<-closed
		if took := time.Since(began); took != time.Second {
			t.Errorf("the session was closed after %v, want 1s", took)
		}
	})
}
