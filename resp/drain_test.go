package resp

import (
	"strings"
	"testing"
	"time"

	"coordd/internal/testwait"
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
